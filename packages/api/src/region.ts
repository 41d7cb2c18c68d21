import { Capacity } from "@steppe/concurrency";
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
import type { Call, Clock, Logger, Random, RegionServices, Tracer } from "@steppe/model";
import type { Span, SpanQuery, WriteOptions } from "@steppe/proto";
import type { Forward, RegionView, RoundTrip } from "@steppe/rpc";
import {
  admittingWriter,
  type CutOff,
  catchUp,
  createReader,
  type HeapGuard,
  type LocalStore,
  type LogPeers,
  type RegionInspector,
  type RegionKeys,
  type Replica,
  type ServerSettings,
  stretched,
  type WatchedNodes,
  type Writer,
} from "@steppe/server";
import { Callers, TRY_CATCH_UP_MS } from "./access/callers.ts";
import type { GuardDeps } from "./access/guard.ts";
import { createEvents } from "./events/event-source.ts";
import { type GuardedReader, guardReader } from "./guarded-reader.ts";
import { type JobLimits, jobLimitsOf } from "./jobs/admit.ts";
import type { Joined } from "./joined.ts";
import { SharedReads } from "./shared-reads.ts";
import { WriteQueue } from "./write-queue.ts";

/** What the API needs of the server that it runs in. */
export interface ApiDeps {
  readonly config: ServerSettings;
  readonly replica: Replica;
  readonly cutOff: CutOff;
  readonly writer: Writer;
  /** If absent, no read is refused for lack of memory. */
  readonly heap?: HeapGuard | undefined;
  readonly capacity?: Capacity | undefined;
  /** Absent if the region has no keyring; variables are then stored unencrypted. */
  readonly keys?: RegionKeys | undefined;
  /** The snapshots and the journal of log entries on this server's own disk, if it keeps any. */
  readonly store?: LocalStore | undefined;
  /**
   * The NATS nodes that the region's servers run. Absent if the log is a local file, or in an external NATS cluster.
   */
  readonly logPeers?: LogPeers | undefined;
  /** Absent on a server that was set up by hand. */
  readonly joined?: Joined | undefined;
  readonly inspector: RegionInspector;
  readonly clientCalls: RegionServices["clientCalls"];
  readonly serverCalls: RegionServices["serverCalls"];
  readonly feed: Feed;
  /** The read replicas of other regions. Absent if this server keeps none. */
  readonly readReplicas?: ReadReplicas | undefined;
  readonly regions: RegionView & Pick<RegionsAsked, "known" | "reachable" | "ownServers">;
  readonly forward: Forward;
  readonly nodes: WatchedNodes;
  readonly singletons: Singletons;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** If absent, nothing is traced. */
  readonly tracer?: Tracer | undefined;
  /** The spans in the memory of the region's servers, and of the worker processes that are named. */
  gatherSpans?(query: SpanQuery, workers: readonly string[]): Promise<Span[]>;
  /** The index in the operator's reset file, which permits another ACL bootstrap; 0 if there is no such file. */
  resetIndex(): Promise<number>;
  /** gRPC addresses of the region's live servers. */
  peers(): string[];
  /** Orders other regions by their round-trip times from this server. */
  nearestFirst(regions: readonly string[]): string[];
  /** The measured round trip to another region. */
  roundTrip?(region: string): RoundTrip | undefined;
  /** Whether requests for a region can be relayed through a third region. If absent, they cannot. */
  hasRelay?(region: string): boolean;
}

/** The local region, as API handlers and the steps that run before them (`pipeline.ts`) use it. */
export interface Region extends ApiDeps, GuardDeps, Omit<QueueDeps, "regions"> {
  readonly reader: GuardedReader;
  readonly sharedReads: SharedReads;
  readonly writeQueue: WriteQueue;
  readonly events: RegionServices["events"];
  readonly globalWrites: GlobalWrites;
  readonly jobLimits: JobLimits;
  readonly allRegions: RegionsAsked;
  /**
   * Whether the log is embedded, and this replica has replayed it since the start. No catch-up is needed then: this
   * server alone writes to the log, and applies every write before acknowledging it.
   */
  hasAllWrites(): boolean;
  /**
   * Resolves once this replica has caught up with the log since the server started. Rejects with `no-quorum` if it
   * cannot catch up in time.
   */
  replayed(): Promise<void>;
  /** Whether another region is known to be unreachable, so that callers can skip it instead of timing out. */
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
  // `Unreachable` describes only the direct link, so a relay may still reach the region.
  const isCutOff = (name: string) => !!view.regions.get(name)?.Unreachable && !deps.hasRelay?.(name);
  let hasReplayed = false;
  return {
    ...deps,
    view,
    writer,
    reader: guardReader(
      createReader(replica, clock, () => random.fraction(), deps.cutOff),
      deps.heap,
    ),
    sharedReads: new SharedReads(),
    writeQueue: new WriteQueue(deps.capacity ?? new Capacity(clock, deps.logger), clock),
    callers: new Callers(view, clock, deps.keys?.identities, deps.joined),
    events: createEvents(replica, clock, deps.store, deps.heap, deps.cutOff),
    globalWrites: createGlobalWrites(view, writer, config.region, asServer, regions),
    jobLimits: jobLimitsOf(config),
    allRegions: { ...regions, clock, services },
    isReachable,
    isUnreachable: (name) => name !== config.region && (!isReachable(name) || isCutOff(name)),
    hasAllWrites: () => view.index >= ownLogEnd,
    async replayed() {
      if (!hasReplayed) await upToDate(TRY_CATCH_UP_MS);
      hasReplayed = true;
    },
    catchUp: (timeoutMs) => upToDate(stretched(replica, timeoutMs)),
    tryCatchUp: () => upToDate(TRY_CATCH_UP_MS).catch(() => undefined),
    asServer,
    runQueued,
  };
}
