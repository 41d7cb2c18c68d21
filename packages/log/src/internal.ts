// For tests, here and in other packages. Nothing that ships imports this.

export type { RegionBus } from "./bus/bus.ts";
export { createLocalBus } from "./bus/local-bus.ts";
export type { LogIdentity } from "./identity.ts";
export { INDEX_GAP, markOf, type RecordMark } from "./identity.ts";
export { GapDetector } from "./jetstream/jetstream-gaps.ts";
export type { SnapshotStore } from "./jetstream/jetstream-snapshots.ts";
export type { FoundLog, RegionLogs } from "./jetstream/region-logs.ts";
export { regionNames } from "./jetstream/region-name.ts";
export { majorityHeardMs, type ReplicationStatus, StreamLeader } from "./jetstream/stream-leader.ts";
export { encodeRecord, readSegment, SEGMENT_SUFFIX } from "./journal/segment.ts";
export { LogGapError } from "./log.ts";
export type { Position, Report } from "./position.ts";
export { encodeCommand, encodeEntry } from "./proposer/entry-bytes.ts";
export {
  freePort,
  type NatsCluster,
  type NatsRoutes,
  type NatsServer,
  type NatsServerOptions,
  releasePort,
  startNats,
  startNatsCluster,
} from "./testing/nats-server.ts";
