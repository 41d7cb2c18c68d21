export { admittingProposer, admittingWriter } from "./admission/job-admission.ts";
export { defaultPool, placeProblem } from "./admission/job-place.ts";
export { requireJobRights } from "./admission/job-rights.ts";
export type { Bus } from "./bus.ts";
export { SUBJECTS, WORKER_GONE_AFTER_MS } from "./bus.ts";
export { compact, compactHere } from "./compaction/compactor.ts";
export { decodeSnapshotChunks } from "./compaction/snapshot-state.ts";
export type { CronTicks } from "./cron.ts";
export { cronError, cronTicks, nextLaunch } from "./cron.ts";
export { isHealthyReplica, regionHealth } from "./health/health.ts";
export { RegionInspector } from "./health/inspect-region.ts";
export { LOG_SYNCS, logWhetherSynced, observeLogSync, weakestSync } from "./health/log-sync.ts";
export { SlowDisks } from "./health/slow-disks.ts";
export { HeartbeatCollector } from "./heartbeats/collector.ts";
export type { FailoverGrace, NodeLiveness, WatchedNodes } from "./heartbeats/liveness.ts";
export { watchHeartbeats } from "./heartbeats/liveness.ts";
export type { HeartbeatTiming } from "./heartbeats/timing.ts";
export { HEARTBEAT_TIMING, heartbeatTimingOf, patienceMs, ttlFor } from "./heartbeats/timing.ts";
export { storeInitialSchedulerConfig } from "./initial-scheduler-config.ts";
export { Identities, type IdentityClaims } from "./keyring/identities.ts";
export { type KeyFolder, keyFolder } from "./keyring/key-folder.ts";
export type { KeyringPeers } from "./keyring/keyring.ts";
export { IN_CLEAR, Keyring, newRootKey, type RegionKeys, rewrapped, type VariableCipher } from "./keyring/keyring.ts";
export { keyringPeers, NO_PEERS, openKeyring, openWrappingKeys } from "./keyring/open-keyring.ts";
export type { WrappingKey, WrappingKeys } from "./keyring/wrapping-keys.ts";
export { logVersionOf, Membership, ownMember } from "./membership/membership.ts";
export { Figures, type Meter, NO_METER, type Sampled, timed } from "./metrics/figures.ts";
export { byLabel, requestTimes } from "./metrics/metered.ts";
export { raiseBeforeServing, untilRaised } from "./raise.ts";
export type { AppliedEntry, OnApplied, Propose, WaitFor } from "./region-log.ts";
export { readResetIndex } from "./replica/acl-reset.ts";
export { hasEmbeddedLog } from "./replica/check-folder.ts";
export { type CutOff, isCutOff, refuseIfCutOff, watchCutOff } from "./replica/cut-off.ts";
export { selectAndFollowLog } from "./replica/follow-log.ts";
export { HeapGuard, HeapRefusal } from "./replica/heap-guard.ts";
export { LocalStore, openLocalStore } from "./replica/local-store.ts";
export type { LogPeers } from "./replica/log-peers.ts";
export {
  type LocalDisk,
  type OpenRegion,
  openRegion,
  type RegionConnection,
  RegionOpener,
} from "./replica/open-region.ts";
export { type OpenedReplica, openReplica, type ReplicaDeps } from "./replica/open-replica.ts";
export { makePrivateFolder } from "./replica/private-folder.ts";
export {
  catchUp,
  createReader,
  currentLease,
  foundAt,
  foundIn,
  inNamespace,
  namespaceOf,
  type Reader,
  stretched,
} from "./replica/read.ts";
export type { Replica } from "./replica/replica.ts";
export { onAppliedOf, proposeTo } from "./replica/replica.ts";
export { inSlices } from "./replica/slices.ts";
export { createWriter, refuseIfRejecting, settled, type Writer } from "./replica/write.ts";
export type {
  AclConfig,
  Durability,
  Endpoint,
  FederationConfig,
  IntroductionConfig,
  KeyringConfig,
  NatsAuth,
  NatsConfig,
  NatsTlsConfig,
  SchedulerType,
  ServerConfig,
  ServerSettings,
  VaultIdentity,
} from "./settings.ts";
export { formatEndpoint, keepsJournal, syncsOwnNats } from "./settings.ts";
export { inspectSnapshot } from "./snapshots/inspect-snapshot.ts";
export type { SnapshotService } from "./snapshots/snapshot-service.ts";
export { createSnapshotService } from "./snapshots/snapshot-service.ts";
export { SnapshotUploads } from "./snapshots/snapshot-uploads.ts";
export type { SnapshotKeeper } from "./snapshots/snapshots.ts";
export { keepSnapshots, takeSnapshot } from "./snapshots/snapshots.ts";
export { gatherSpans, serveSpans } from "./span-queries.ts";
export { Timekeeper } from "./time/timekeeper.ts";
export type { Found } from "./watch/blocking-query.ts";
export { hashedIndex } from "./watch/blocking-query.ts";
export type { EntryEvents } from "./watch/events/event-ring.ts";
export { EventRing } from "./watch/events/event-ring.ts";
export { eventStream, topicFilter } from "./watch/events/event-stream.ts";
export { callUntil, streamUntil } from "./watch/until-ended.ts";
export type { WatchKey } from "./watch/watches.ts";
export { LIVENESS } from "./watch/watches.ts";
