// Which servers there are, in this region and in others, and how they are asked.

import { crc32 } from "node:zlib";
import { type OtherServers, type RegionBus, reportOf } from "@steppe/log";
import { type Clock, createMutex, joinAddress, knownRegions, type Logger, pause, type Random } from "@steppe/model";
import { API_VERSION, STEPPE_VERSION } from "@steppe/model/version";
import { Member, MemberList, ServerHealth } from "@steppe/proto";
import {
  ALIVE,
  askHealth,
  askHeld,
  type Channels,
  createDirectory,
  createForward,
  createMemberGossip,
  createRelay,
  type Directory,
  departureOf,
  describeRival,
  type Forward,
  LEFT,
  type MemberGossip,
  type Relay,
} from "@steppe/regions";
import { LOG_VERSION } from "@steppe/state";
import type { OpenedReplica } from "../replica/open-replica.ts";
import type { ServerSettings } from "../settings.ts";
import { membershipFile } from "./membership-file.ts";
import { Namesakes } from "./namesakes.ts";

export interface MembershipDeps {
  readonly config: ServerSettings;
  readonly channels: Channels;
  /** Ports that this process got. */
  readonly ports: { readonly http: number; readonly rpc: number };
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

const SUBJECT = "members";
/** How often a server shows itself to the others of its region. Liveness is judged after five silent periods. */
const PERIOD_MS = 1000;
/** After three of them, those of the region that are there are known. */
const KNOWN_AFTER_MS = 3000;
/** Longer than anybody waits for what another server holds of the log. */
const ASK_TIMEOUT_MS = 2500;
/** As long as a server that has left is listed. */
const DEPARTURE_KEPT_MS = 72 * 3_600_000;

export class Membership implements OtherServers {
  readonly directory: Directory;
  /** With servers of other regions. */
  readonly gossip: MemberGossip;
  readonly forward: Forward;
  readonly relay: Relay;
  readonly #deps: MembershipDeps;
  /** Since when this server hears the others of its region. */
  #heardSinceMs = Number.POSITIVE_INFINITY;
  /** Writes the known regions and the departures to this server's disk, if they changed. */
  #store: (() => Promise<void>) | undefined;
  readonly #inOrder = createMutex();
  #storing: Promise<void> = Promise.resolve();
  #reportedRivals: ReadonlySet<string> = new Set();
  readonly #namesakes: Namesakes;
  /** Tells the servers of this region what this one knows of them. */
  #announce: () => void = () => undefined;
  /** Whether this region's leader gets no response from that one, as when its servers have lost their log. */
  #isVotedUnreachable: (region: string) => boolean = () => false;

  constructor(deps: MembershipDeps) {
    const { config, clock, random } = deps;
    this.#deps = deps;
    this.directory = createDirectory({
      self: ownMember(config, random.id(), clock.wallNs(), deps.ports),
      relay: config.federation.relay,
      onRegionsChanged: () => this.#save(),
    });
    this.#namesakes = new Namesakes(this.self, deps);
    const departures = () => this.departures();
    this.gossip = createMemberGossip({ ...deps, directory: this.directory, join: config.server.join, departures });
    const forwarding = { ...deps, directory: this.directory, self: config, nearestFirst: this.gossip.nearestFirst };
    this.forward = createForward(forwarding);
    this.relay = createRelay(forwarding, config.federation.relay);
  }

  /** Publishes which log this server follows, and loads the regions that it knew. Must end before it serves. */
  async open({ replica, local, settings }: OpenedReplica): Promise<void> {
    const { config, clock } = this.#deps;
    this.#isVotedUnreachable = (region) => replica.view.regions.get(region)?.Unreachable ?? false;
    const file = local && membershipFile(local.files, config.dataDir);
    const stored = await file?.read();
    const createdMs = stored?.createdMs ?? Math.floor(clock.wallNs() / 1e6);
    const embedded = settings.kind === "embedded";
    const { created = "" } = replica.log;
    this.directory.follow({
      embedded,
      epoch: local?.identity.epoch ?? 0,
      createdMs: embedded ? createdMs : Date.parse(created) || 0,
      // The name tells apart copies of one data directory.
      id: crc32(embedded ? this.self.Name : created).toString(16),
    });
    this.directory.mergeRegions(stored?.regions, clock.monotonicMs());
    this.directory.mergePeers(this.#recent(stored?.departures ?? []), clock.monotonicMs());
    let written = JSON.stringify(stored);
    this.#store = async () => {
      const now = { createdMs, regions: this.self.Tags.regions ?? "", departures: this.departures() };
      if (JSON.stringify(now) !== written) await file?.write(now);
      written = JSON.stringify(now);
    };
  }

  get self(): Member {
    return this.directory.self();
  }

  /** Of all regions, as judged here. */
  all(): readonly Member[] {
    return this.directory.members(this.#deps.clock.monotonicMs());
  }

  /** This one first; with those that have left. */
  ownRegion(): Member[] {
    return this.all().filter(({ Region }) => Region === this.self.Region);
  }

  /** Other servers, of any region, that have left for good. */
  departures(): Member[] {
    return this.#recent(this.directory.departures());
  }

  /** Tells all servers that another one is gone for good. Resolves when that is stored here. */
  async forceLeave(name: string, prune: boolean): Promise<void> {
    if (name !== this.self.Name) await this.#depart(name, prune);
  }

  /** Tells the region that this server is about to stop for good. */
  leave(): Promise<void> {
    return this.#depart(this.self.Name, false);
  }

  async #depart(name: string, prune: boolean): Promise<void> {
    const { clock } = this.#deps;
    this.directory.depart(name, prune, Math.floor(clock.wallNs() / 1e6), clock.monotonicMs());
    this.#announce();
    this.#save();
    await this.#storing;
  }

  #recent(members: readonly Member[]): Member[] {
    const sinceMs = this.#deps.clock.wallNs() / 1e6 - DEPARTURE_KEPT_MS;
    return members.filter((it) => (departureOf(it) ?? sinceMs) > sinceMs);
  }

  silenceMs(name: string): number {
    return this.directory.silenceMs(name, this.#deps.clock.monotonicMs());
  }

  isDuplicate(name: string): boolean {
    return this.#namesakes.has(name);
  }

  /** Has another server of the region test itself. */
  async health(member: Member, signal: AbortSignal): Promise<ServerHealth> {
    const { Name, Address, GrpcPort, Region, Tags } = member;
    const call = { signal, timeoutMs: ASK_TIMEOUT_MS };
    if (Tags.health !== undefined)
      return await askHealth(joinAddress(Address, GrpcPort), Region, this.#deps.channels, call);
    // Servers of earlier releases have no such test, and only their heartbeat speaks for them.
    return ServerHealth.create({ Name });
  }

  /** All known regions, in order: also those that are stopped or cannot be reached. */
  regions(): string[] {
    return knownRegions([this.self]);
  }

  /** By round-trip time. Those behind a relay come last: traffic to their instances may need the same bad link. */
  nearestFirst(regions: readonly string[]): string[] {
    const ordered = this.gossip.nearestFirst(regions);
    const relayed = ordered.filter((region) => this.relay.isRelayed(region));
    return [...ordered.filter((region) => !relayed.includes(region)), ...relayed];
  }

  /** gRPC addresses of the region's live servers. */
  addresses(): string[] {
    const servers = this.directory.servers(this.self.Region, this.#deps.clock.monotonicMs());
    return servers.filter((server) => server.alive).map((server) => server.address);
  }

  /**
   * The newest version of the log's entries that every server of the region reads, the dead ones too: they may come
   * back.
   */
  logVersion(): number {
    return Math.min(LOG_VERSION, ...this.#possibleReaders().map(logVersionOf));
  }

  /**
   * The other servers that may read this region's log. An older version does not say which log it follows, so on NATS
   * it is included even while it is not heard there.
   */
  #possibleReaders(): Member[] {
    const { config, clock } = this.#deps;
    const others = this.#others();
    if (config.nats === undefined) return others;
    const [, ...heard] = this.directory.heardOf(clock.monotonicMs());
    const older = heard.filter((it) => it.Region === config.region && it.Status !== LEFT && it.Tags.log === undefined);
    return [...others.filter(({ Tags }) => Tags.log !== undefined), ...older];
  }

  /** Exchanges members with the servers of `server.join` now. Resolves when each has responded or failed. */
  async greetPeers(): Promise<void> {
    await this.gossip.join(this.#deps.config.server.join);
  }

  /** Shows this server to the others, of its region over `bus`, and hears of them, until the signal aborts. */
  async run(bus: RegionBus, signal: AbortSignal): Promise<void> {
    await Promise.all([this.#keepPresence(bus, signal), this.gossip.run(signal)]);
    await this.#storing;
  }

  known(): { names: readonly string[]; mayBeMore: boolean } {
    const mayBeMore = this.#deps.clock.monotonicMs() - this.#heardSinceMs < KNOWN_AFTER_MS;
    return { names: this.#others().map((it) => it.Name), mayBeMore };
  }

  /** By gRPC, which works where the region's NATS does not. */
  async held(other: string, signal: AbortSignal): ReturnType<OtherServers["held"]> {
    const member = this.#others().find((it) => it.Name === other);
    if (member === undefined) throw new Error(`unknown server ${other}`);
    const asking = { name: this.self.Name, region: this.self.Region };
    const address = joinAddress(member.Address, member.GrpcPort);
    return reportOf(await askHeld(address, asking, this.#deps.channels, { signal, timeoutMs: ASK_TIMEOUT_MS }));
  }

  /** The dead as well: one that stood still, or was cut off, may be about to come back. */
  #others(): Member[] {
    return this.ownRegion().filter((it) => it.Name !== this.self.Name && it.Status !== LEFT);
  }

  async #keepPresence(bus: RegionBus, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#deps;
    this.#heardSinceMs = clock.monotonicMs();
    const take = (payload: Uint8Array) => {
      const { Members } = MemberList.decode(payload);
      if (Members[0] !== undefined) this.#namesakes.hear(Members[0]);
      // Of what is said about this server, it only has to contradict that it is gone.
      const news = Members.filter(({ Name, Status }) => Name !== this.self.Name || Status !== ALIVE);
      if (news.length > 0) this.directory.mergePeers(news, clock.monotonicMs());
    };
    bus.subscribe(SUBJECT, take, signal);
    this.#announce = () => {
      // Servers that are gone cannot speak for themselves, and one that has started since would never hear of them.
      const gone = this.ownRegion().filter((it) => it.Status !== ALIVE && departureOf(it) === undefined);
      const Members = [this.self, ...gone.filter(({ Name }) => Name !== this.self.Name), ...this.departures()];
      try {
        bus.publish(SUBJECT, MemberList.encode({ Members, Brief: false }).finish());
      } catch (error) {
        logger.debug({ error }, "cannot show this server to its region now");
      }
    };
    while (!signal.aborted) {
      this.relay.offer(this.regions().filter((region) => !this.#isVotedUnreachable(region)));
      this.#announce();
      this.#reportRivals();
      // Retries a write that failed.
      this.#save();
      await pause(clock, PERIOD_MS, signal);
    }
  }

  #save(): void {
    this.#storing = this.#inOrder(async () => await this.#store?.()).catch((err: unknown) =>
      this.#deps.logger.warn({ err }, "cannot store the known regions and departures; trying again"),
    );
  }

  #reportRivals(): void {
    const { clock, logger } = this.#deps;
    const rivals = this.directory.rivals(clock.monotonicMs());
    for (const rival of rivals.filter(({ ID }) => !this.#reportedRivals.has(ID))) {
      logger.warn({ address: joinAddress(rival.Address, rival.GrpcPort), log: rival.Tags.log }, describeRival(rival));
    }
    this.#reportedRivals = new Set(rivals.map(({ ID }) => ID));
  }
}

/** This server as others see it. */
export function ownMember(
  config: ServerSettings,
  id: string,
  startedNs: number,
  ports: { http: number; rpc: number },
): Member {
  const { rpc } = config.advertise;
  return {
    ...Member.create(),
    Name: `${config.name}.${config.region}`,
    Region: config.region,
    Datacenter: config.datacenter,
    Address: rpc.host,
    GrpcPort: rpc.port || ports.rpc,
    HttpPort: config.advertise.http.port || ports.http,
    ID: id,
    Version: API_VERSION,
    Incarnation: startedNs,
    Heartbeat: 1,
    Status: "alive",
    Tags: { steppe: STEPPE_VERSION, log_version: String(LOG_VERSION), health: "1" },
  };
}

/** The highest log version that the server reads. The first release has no such tag. */
export function logVersionOf({ Tags }: Pick<Member, "Tags">): number {
  return Number(Tags.log_version ?? 1);
}
