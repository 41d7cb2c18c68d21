import type { WatchedNodes } from "@steppe/control";
import {
  createGlobalWrites,
  type Feed,
  type GlobalWrites,
  type QueueDeps,
  type ReadReplicas,
  type RegionsAsked,
  recordingRevisions,
  type Singletons,
} from "@steppe/federation";
import type { Call, Clock, Logger, Random, RegionServices } from "@steppe/model";
import type { WriteOptions } from "@steppe/proto";
import type { Forward, RegionView } from "@steppe/regions";
import {
  admittingWriter,
  catchUp,
  createReader,
  type LocalStore,
  type LogPeers,
  type Reader,
  type RegionInspector,
  type RegionKeys,
  type Replica,
  type ServerSettings,
  type Writer,
} from "@steppe/server";
import { Callers, TRY_CATCH_UP_MS } from "./access/callers.ts";
import type { GuardDeps } from "./access/guard.ts";
import { createEvents } from "./events/event-source.ts";
import { type JobLimits, jobLimitsOf } from "./jobs/admit.ts";
import { SharedReads } from "./shared-reads.ts";

/** What the API needs of the server that it runs in. */
export interface ApiDeps {
  readonly config: ServerSettings;
  readonly replica: Replica;
  readonly writer: Writer;
  /** Absent: the region has no keyring, and variables are kept as they are. */
  readonly keys?: RegionKeys | undefined;
  /** Where this server keeps snapshots and a journal of its own. */
  readonly store?: LocalStore | undefined;
  /** Absent: the log is embedded, or NATS is somebody else's. */
  readonly logPeers?: LogPeers | undefined;
  readonly inspector: RegionInspector;
  readonly clientCalls: RegionServices["clientCalls"];
  readonly serverCalls: RegionServices["serverCalls"];
  readonly feed: Feed;
  /** Of other regions; absent, none are kept. */
  readonly readReplicas?: ReadReplicas | undefined;
  readonly regions: RegionView & Pick<RegionsAsked, "known" | "reachable">;
  readonly forward: Forward;
  readonly nodes: WatchedNodes;
  readonly singletons: Singletons;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Of the bootstrap that an operator lets be done again; 0 for none. */
  resetIndex(): Promise<number>;
  /** Whether all servers of the region know queued writes. */
  keepsWrites(): boolean;
  /** Whether all servers of the region store how a task is interpolated. */
  keepsInterpolation(): boolean;
  /** gRPC addresses of the region's live servers. */
  peers(): string[];
  /** Orders other regions by their round-trip times from this server. */
  nearestFirst(regions: readonly string[]): string[];
  /** Whether requests for a region can go through a third one. Absent: never. */
  hasRelay?(region: string): boolean;
}

/** This region, as handlers and the pipeline use it. */
export interface Region extends ApiDeps, GuardDeps, QueueDeps {
  readonly reader: Reader;
  readonly sharedReads: SharedReads;
  readonly events: RegionServices["events"];
  readonly globalWrites: GlobalWrites;
  readonly jobLimits: JobLimits;
  readonly allRegions: RegionsAsked;
  /** Whether the log is embedded and replayed: then this replica has applied every write before acknowledging it. */
  hasAllWrites(): boolean;
  /** Resolves once this replica has caught up with the log since the server started. Rejects with `no-quorum`. */
  replayed(): Promise<void>;
  /** Whether another region is known not to answer, so that nobody need wait for it. */
  isUnreachable(region: string): boolean;
  /** Runs an encoded write that another region queued, as the caller whose token is in `options`. */
  runQueued(method: string, request: Uint8Array, options: WriteOptions, call: Call): Promise<unknown>;
}

export function createRegion(deps: ApiDeps, services: RegionServices, runQueued: Region["runQueued"]): Region {
  const { config, replica, regions, clock, random } = deps;
  const { view } = replica;
  const upToDate = (timeoutMs: number) => catchUp(replica, false, timeoutMs, clock);
  const ownLogEnd = replica.log.lastIndexHere ?? Number.POSITIVE_INFINITY;
  const admitting = admittingWriter(deps.writer, { config, view });
  const isAuthoritative = config.acl.enabled && config.acl.authoritativeRegion === config.region;
  const writer = isAuthoritative ? recordingRevisions(admitting, view, config.region, random) : admitting;
  const asServer = (name: string) => deps.forward(name, config.acl.replicationToken);
  const isReachable = (name: string) => regions.reachable().includes(name);
  // The vote is about the direct link only.
  const isCutOff = (name: string) => !!view.regions.get(name)?.Unreachable && !deps.hasRelay?.(name);
  let hasReplayed = false;
  return {
    ...deps,
    view,
    writer,
    reader: createReader(replica, clock, () => random.fraction()),
    sharedReads: new SharedReads(),
    callers: new Callers(view, clock, deps.keys?.identities),
    events: createEvents(replica, clock, deps.store),
    globalWrites: createGlobalWrites(view, writer, config.region, asServer, regions),
    jobLimits: jobLimitsOf(config),
    allRegions: { ...regions, clock, services },
    queuesFor: (name) => deps.keepsWrites() && regions.knows(name),
    isReachable,
    isUnreachable: (name) => name !== config.region && (!isReachable(name) || isCutOff(name)),
    hasAllWrites: () => view.index >= ownLogEnd,
    async replayed() {
      if (!hasReplayed) await upToDate(TRY_CATCH_UP_MS);
      hasReplayed = true;
    },
    catchUp: upToDate,
    tryCatchUp: () => upToDate(TRY_CATCH_UP_MS).catch(() => undefined),
    asServer,
    runQueued,
  };
}
