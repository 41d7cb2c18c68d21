// Which servers there are, in this region and in others, and how they are asked.

import { crc32 } from "node:zlib";
import { type OtherServers, type RegionBus, reportOf } from "@steppe/log";
import { type Clock, knownRegions, type Logger, pause, type Random } from "@steppe/model";
import { API_VERSION, STEPPE_VERSION } from "@steppe/model/version";
import { Member, MemberList } from "@steppe/proto";
import {
  askHeld,
  type Channels,
  createDirectory,
  createForward,
  createMemberGossip,
  type Directory,
  describeRival,
  type Forward,
  joinAddress,
  LEFT,
  type MemberGossip,
} from "@steppe/regions";
import { LOG_VERSION } from "@steppe/state";
import type { OpenedReplica } from "../replica/open-replica.ts";
import type { ServerSettings } from "../settings.ts";
import { membershipFile } from "./membership-file.ts";

export interface MembershipParts {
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

export class Membership implements OtherServers {
  readonly directory: Directory;
  /** With servers of other regions. */
  readonly gossip: MemberGossip;
  readonly forward: Forward;
  readonly #parts: MembershipParts;
  /** Since when this server hears the others of its region. */
  #heardSinceMs = Number.POSITIVE_INFINITY;
  /** Writes the known regions to this server's disk, if they changed. */
  #store: (() => Promise<void>) | undefined;
  #storing: Promise<void> = Promise.resolve();
  #reportedRivals: ReadonlySet<string> = new Set();

  constructor(parts: MembershipParts) {
    const { config, clock, random } = parts;
    this.#parts = parts;
    this.directory = createDirectory({
      self: ownMember(config, random.id(), clock.wallNs(), parts.ports),
      onRegionsChanged: () => this.#save(),
    });
    this.gossip = createMemberGossip({ ...parts, directory: this.directory, join: config.server.join });
    this.forward = createForward({ ...parts, directory: this.directory, self: config });
  }

  /** Publishes which log this server follows, and loads the regions that it knew. Must end before it serves. */
  async open({ replica, local, settings }: OpenedReplica): Promise<void> {
    const { config, clock } = this.#parts;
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
    let written = stored?.regions;
    this.#store = async () => {
      const { regions = "" } = this.self.Tags;
      if (regions !== written) await file?.write({ createdMs, regions });
      written = regions;
    };
  }

  get self(): Member {
    return this.directory.self();
  }

  /** Of all regions, as judged here. */
  all(): readonly Member[] {
    return this.directory.members(this.#parts.clock.monotonicMs());
  }

  /** All known regions, in order: also those that are stopped or cannot be reached. */
  regions(): string[] {
    return knownRegions([this.self]);
  }

  /** gRPC addresses of the region's live servers. */
  addresses(): string[] {
    const servers = this.directory.servers(this.self.Region, this.#parts.clock.monotonicMs());
    return servers.filter((server) => server.alive).map((server) => server.address);
  }

  /**
   * The newest version of the log's entries that every server of the region reads, the dead ones too: they may come
   * back.
   */
  logVersion(): number {
    return Math.min(LOG_VERSION, ...this.#possibleReaders().map(({ Tags }) => Number(Tags.log_version ?? 1)));
  }

  /**
   * The other servers that may read this region's log. An older version does not say which log it follows, so on NATS
   * it is included even while it is not heard there.
   */
  #possibleReaders(): Member[] {
    const { config, clock } = this.#parts;
    const others = this.#others();
    if (config.nats === undefined) return others;
    const [, ...heard] = this.directory.heardOf(clock.monotonicMs());
    const older = heard.filter((it) => it.Region === config.region && it.Status !== LEFT && it.Tags.log === undefined);
    return [...others.filter(({ Tags }) => Tags.log !== undefined), ...older];
  }

  /** Shows this server to the others, of its region over `bus`, and hears of them, until the signal aborts. */
  async run(bus: RegionBus, signal: AbortSignal): Promise<void> {
    await Promise.all([this.#keepPresence(bus, signal), this.gossip.run(signal)]);
    await this.#storing;
  }

  known(): { names: readonly string[]; mayBeMore: boolean } {
    const mayBeMore = this.#parts.clock.monotonicMs() - this.#heardSinceMs < KNOWN_AFTER_MS;
    return { names: this.#others().map((it) => it.Name), mayBeMore };
  }

  /** By gRPC, which works where the region's NATS does not. */
  async held(other: string, signal: AbortSignal): ReturnType<OtherServers["held"]> {
    const member = this.#others().find((it) => it.Name === other);
    if (member === undefined) throw new Error(`unknown server ${other}`);
    const asking = { name: this.self.Name, region: this.self.Region };
    const address = joinAddress(member.Address, member.GrpcPort);
    return reportOf(await askHeld(address, asking, this.#parts.channels, { signal, timeoutMs: ASK_TIMEOUT_MS }));
  }

  /** The dead as well: one that stood still, or was cut off, may be about to come back. */
  #others(): Member[] {
    const { Region, Name } = this.self;
    return this.all().filter((it) => it.Region === Region && it.Name !== Name && it.Status !== LEFT);
  }

  async #keepPresence(bus: RegionBus, signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#parts;
    this.#heardSinceMs = clock.monotonicMs();
    const take = (payload: Uint8Array) => {
      const others = MemberList.decode(payload).Members.filter((member) => member.Name !== this.self.Name);
      if (others.length > 0) this.directory.mergePeers(others, clock.monotonicMs());
    };
    bus.subscribe(SUBJECT, take, signal);
    while (!signal.aborted) {
      try {
        bus.publish(SUBJECT, MemberList.encode({ Members: [this.self], Brief: false }).finish());
      } catch (error) {
        logger.debug({ error }, "cannot show this server to its region now");
      }
      this.#reportRivals();
      // Retries a write that failed.
      this.#save();
      await pause(clock, PERIOD_MS, signal);
    }
  }

  #save(): void {
    this.#storing = this.#storing
      .then(this.#store)
      .catch((err: unknown) => this.#parts.logger.warn({ err }, "cannot store the known regions; trying again"));
  }

  #reportRivals(): void {
    const { clock, logger } = this.#parts;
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
    Tags: { steppe: STEPPE_VERSION, log_version: String(LOG_VERSION) },
  };
}
