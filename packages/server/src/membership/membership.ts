// Tracks the servers of this region and of other regions, and sends requests to them.

import { crc32 } from "node:zlib";
import { createMutex, pause } from "@steppe/concurrency";
import type { RegionBus } from "@steppe/log";
import { type OtherServers, reportOf } from "@steppe/log-repair";
import { type Clock, joinAddress, knownRegions, type Logger, type Random, type Tracer } from "@steppe/model";
import { API_VERSION, STEPPE_VERSION } from "@steppe/model/version";
import { Member, MemberList, type ServerHealth } from "@steppe/proto";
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
} from "@steppe/rpc";
import { LOG_VERSION } from "@steppe/state";
import type { OpenedReplica } from "../replica/open-replica.ts";
import type { ServerSettings } from "../settings.ts";
import { membershipFile } from "./membership-file.ts";
import { Namesakes } from "./namesakes.ts";
import { RemoteServers } from "./remote-servers.ts";

export interface MembershipDeps {
  readonly config: ServerSettings;
  readonly channels: Channels;
  /** The ports on which this process actually listens. */
  readonly ports: { readonly http: number; readonly rpc: number };
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly tracer?: Tracer | undefined;
  /** The log version that this server announces. The simulator sets it, to emulate the previous release. */
  readonly logVersion?: number | undefined;
  /** Whether the server at a gRPC address was removed for good. */
  readonly isGone?: ((address: string) => boolean) | undefined;
}

/** The bus subject on which the servers of a region announce themselves. */
export const MEMBERS = "members";
/** How often a server announces itself to its region. A server counts as failed after five silent periods. */
const PERIOD_MS = 1000;
/** After listening for three announcement periods, a server knows all running servers of its region. */
export const KNOWN_AFTER_MS = 3000;
/** The timeout of requests to other servers. Longer than any caller waits for another server's log position. */
const ASK_TIMEOUT_MS = 2500;
/** How long a departure is remembered: as long as a server that has left stays in the member list. */
const DEPARTURE_KEPT_MS = 72 * 3_600_000;

export class Membership implements OtherServers {
  readonly directory: Directory;
  /** Exchanges member lists with the servers of other regions. */
  readonly gossip: MemberGossip;
  readonly forward: Forward;
  readonly relay: Relay;
  readonly #deps: MembershipDeps;
  /** The machine's until `open`, and then the region's, by which departures age. */
  #clock: Clock;
  /** When this server began listening for announcements in its region. */
  #heardSinceMs = Number.POSITIVE_INFINITY;
  /** Writes the known regions, their addresses and the departures to this server's disk, if they changed. */
  #store: (() => Promise<void>) | undefined;
  readonly #inOrder = createMutex();
  #storing: Promise<void> = Promise.resolve();
  #reportedRivals: ReadonlySet<string> = new Set();
  readonly #namesakes: Namesakes;
  readonly #remote: RemoteServers;
  /** Publishes this server's record, and the records of failed and departed servers, to its region. */
  #announce: () => void = () => undefined;
  /**
   * Whether the local region's leader has recorded that the remote `region` does not respond, as when the remote
   * servers have lost their log.
   */
  #isVotedUnreachable: (region: string) => boolean = () => false;

  constructor(deps: MembershipDeps) {
    const { config, clock, random } = deps;
    this.#deps = deps;
    this.#clock = clock;
    this.directory = createDirectory({
      self: ownMember(config, random.id(), clock.wallNs(), deps.ports, deps.logVersion),
      relay: config.federation.relay,
      slackMs: deps.channels.slackMs,
      onRegionsChanged: () => this.#save(),
    });
    this.#namesakes = new Namesakes(this.self, deps);
    const departures = () => this.departures();
    const { join } = config.server;
    this.#remote = new RemoteServers(this.directory, join);
    const remembered = () => this.#remote.addresses;
    this.gossip = createMemberGossip({ ...deps, directory: this.directory, join, remembered, departures });
    const forwarding = { ...deps, directory: this.directory, self: config, nearestFirst: this.gossip.nearestFirst };
    this.forward = createForward(forwarding);
    this.relay = createRelay(forwarding, config.federation.relay);
  }

  /**
   * Publishes the ID of the log that this server applies, and loads the known regions from its disk. Must finish before
   * requests are served.
   */
  async open({ replica, local, settings }: OpenedReplica): Promise<void> {
    const { config, clock } = this.#deps;
    this.#clock = replica.clock;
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
      // The server's name distinguishes embedded (single-server) logs that were copied from the same data directory.
      id: crc32(embedded ? this.self.Name : created).toString(16),
    });
    this.directory.mergeRegions(stored?.regions, clock.monotonicMs());
    this.directory.mergePeers(this.#recent(stored?.departures ?? []), clock.monotonicMs());
    this.#remote.load(stored?.remote);
    let written = JSON.stringify(stored);
    this.#store = async () => {
      const remote = this.#remote.update(clock.monotonicMs());
      const now = { createdMs, regions: this.self.Tags.regions ?? "", departures: this.departures(), remote };
      if (JSON.stringify(now) !== written) await file?.write(now);
      written = JSON.stringify(now);
    };
  }

  get self(): Member {
    return this.directory.self();
  }

  /** The servers of all regions, with their status as this server sees it. */
  all(): readonly Member[] {
    return this.directory.members(this.#deps.clock.monotonicMs());
  }

  /** The servers of this region, including those that have left. This server comes first. */
  ownRegion(): Member[] {
    return this.all().filter(({ Region }) => Region === this.self.Region);
  }

  /** Other servers, of any region, that have left for good. */
  departures(): Member[] {
    return this.#recent(this.directory.departures());
  }

  /** Announces that another server has left permanently. Resolves once the departure is stored locally. */
  async forceLeave(name: string, prune: boolean): Promise<void> {
    if (name !== this.self.Name) await this.#depart(name, prune);
  }

  /** Announces to the region that this server is leaving permanently. */
  leave(): Promise<void> {
    return this.#depart(this.self.Name, false);
  }

  async #depart(name: string, prune: boolean): Promise<void> {
    const clock = this.#clock;
    this.directory.depart(name, prune, Math.floor(clock.wallNs() / 1e6), clock.monotonicMs());
    this.#announce();
    this.#save();
    await this.#storing;
  }

  #recent(members: readonly Member[]): Member[] {
    const sinceMs = this.#clock.wallNs() / 1e6 - DEPARTURE_KEPT_MS;
    return members.filter((it) => (departureOf(it) ?? sinceMs) > sinceMs);
  }

  silenceMs(name: string): number {
    return this.directory.silenceMs(name, this.#deps.clock.monotonicMs());
  }

  isDuplicate(name: string): boolean {
    return this.#namesakes.has(name);
  }

  /** Requests a health check from another server of the region. */
  async health(member: Member, signal: AbortSignal): Promise<ServerHealth> {
    const { Address, GrpcPort, Region } = member;
    const call = { signal, timeoutMs: ASK_TIMEOUT_MS };
    return await askHealth(joinAddress(Address, GrpcPort), Region, this.#deps.channels, call);
  }

  /** All known regions, sorted by name, including stopped and unreachable regions. */
  regions(): string[] {
    return knownRegions([this.self]);
  }

  /**
   * Sorts regions by round-trip time. Regions that are reached only through a third region come last: the broken direct
   * link may also make their services unreachable.
   */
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

  /** Exchanges membership with this region's servers over `bus`, and with others by gossip, until the signal aborts. */
  async run(bus: RegionBus, signal: AbortSignal): Promise<void> {
    await Promise.all([this.#keepPresence(bus, signal), this.gossip.run(signal)]);
    await this.#storing;
  }

  known(): { names: readonly string[]; mayBeMore: boolean } {
    const mayBeMore = this.#deps.clock.monotonicMs() - this.#heardSinceMs < KNOWN_AFTER_MS;
    return { names: this.#others().map((it) => it.Name), mayBeMore };
  }

  /** Requests another server's log position. Uses gRPC, which works even while the region's NATS is down. */
  async held(other: string, signal: AbortSignal): ReturnType<OtherServers["held"]> {
    const member = this.#others().find((it) => it.Name === other);
    if (member === undefined) throw new Error(`unknown server ${other}`);
    const asking = { name: this.self.Name, region: this.self.Region };
    const address = joinAddress(member.Address, member.GrpcPort);
    return reportOf(await askHeld(address, asking, this.#deps.channels, { signal, timeoutMs: ASK_TIMEOUT_MS }));
  }

  /** The region's other servers, including failed ones: a suspended or partitioned server may be about to return. */
  #others(): Member[] {
    return this.ownRegion().filter((it) => it.Name !== this.self.Name && it.Status !== LEFT);
  }

  async #keepPresence(bus: RegionBus, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#deps;
    this.#heardSinceMs = clock.monotonicMs();
    const take = (payload: Uint8Array) => {
      const { Members } = MemberList.decode(payload);
      if (Members[0] !== undefined) this.#namesakes.hear(Members[0]);
      // A record about this server matters only if it claims that the server is gone, which must then be refuted.
      const news = Members.filter(({ Name, Status }) => Name !== this.self.Name || Status !== ALIVE);
      if (news.length > 0) this.directory.mergePeers(news, clock.monotonicMs());
    };
    bus.subscribe(MEMBERS, take, signal);
    this.#announce = () => {
      // Announce failed servers too. Otherwise a server that started after their failure would never learn of them.
      const gone = this.ownRegion().filter((it) => it.Status !== ALIVE && departureOf(it) === undefined);
      const Members = [this.self, ...gone.filter(({ Name }) => Name !== this.self.Name), ...this.departures()];
      try {
        bus.publish(MEMBERS, MemberList.encode({ Members, Brief: false }).finish());
      } catch (error) {
        logger.debug({ error }, "cannot show this server to its region now");
      }
    };
    while (!signal.aborted) {
      this.relay.offer(this.regions().filter((region) => !this.#isVotedUnreachable(region)));
      this.#announce();
      this.#reportRivals();
      // Stores changed addresses, and retries a failed write of the membership file.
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

/** Builds the member record that this server announces to other servers. */
export function ownMember(
  config: ServerSettings,
  id: string,
  startedNs: number,
  ports: { http: number; rpc: number },
  logVersion: number = LOG_VERSION,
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
    // 0.5.0 checks the health only of servers with the tag `health`.
    Tags: { steppe: STEPPE_VERSION, log_version: String(logVersion), health: "1" },
  };
}

/** The highest log version that the server reads. The first release publishes no `log_version` tag. */
export function logVersionOf({ Tags }: Pick<Member, "Tags">): number {
  return Number(Tags.log_version ?? 1);
}
