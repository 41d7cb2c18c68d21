export {
  type Applied,
  type Applier,
  type ApplierOptions,
  createApplier,
  type StateMachine,
} from "./applier/applier.ts";
export { createFreshness, type Freshness } from "./applier/freshness.ts";
export { BusError, type RegionBus } from "./bus/bus.ts";
export { createLocalBus } from "./bus/local-bus.ts";
export { replaceFile } from "./durable-files.ts";
export { type EmbeddedLog, type EmbeddedLogOptions, openEmbeddedLog } from "./embedded/embedded-log.ts";
export type { RecordMark } from "./identity.ts";
export { EMBEDDED_LOG, INDEX_GAP, type LogIdentity, markOf, sameLog } from "./identity.ts";
export { ReadLeases } from "./jetstream/read-leases.ts";
export type { FoundLog, RegionLogs } from "./jetstream/region-logs.ts";
export { nodeOfServer, nodeSuffix, serverOfNode } from "./jetstream/region-name.ts";
export { Journal, openJournal, readJournalFolder } from "./journal/journal.ts";
export { journaledLog } from "./journal/journaled-log.ts";
export { type JournalPart, readJournal, recordsIn, segmentNames } from "./journal/read-journal.ts";
export { encodeRecord } from "./journal/segment.ts";
export {
  AppendError,
  LeaderlessLogError,
  LogGapError,
  type LogRecord,
  type LogReplica,
  type LogSpan,
  PayloadTooLargeError,
  type RaftGroup,
  type RegionLog,
  type ReplicatedLog,
  SILENCE_MAX_MS,
  type SnapshotData,
  type SnapshotStream,
} from "./log.ts";
export type { Position, Report } from "./position.ts";
export { type CommandKind, noQuorum } from "./proposer/proposals.ts";
export {
  createProposer,
  type ProposeOptions,
  type Proposer,
  type ProposerDependencies,
  type ProposerOptions,
} from "./proposer/proposer.ts";
export { ReplicasError } from "./replicas-error.ts";
export { REPLICAS_MAX } from "./replicas-max.ts";
export { serverFolder } from "./server-folder.ts";
export {
  encodeSnapshotFile,
  readInChunks,
  readSnapshotFile,
  SNAPSHOT_FILE_FORMAT,
  SnapshotFileError,
  type SnapshotMeta,
} from "./snapshots/snapshot-file.ts";
export { isOf, SnapshotFolder } from "./snapshots/snapshot-folder.ts";
export { type DiskName, SYNC_TICK_MS, SyncTimer } from "./sync-timer.ts";
export { createSignalGate, yieldToRequests } from "./waiting.ts";
