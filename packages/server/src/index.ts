export { admittingProposer, admittingWriter } from "./admission/job-admission.ts";
export { defaultPool, placeProblem } from "./admission/job-place.ts";
export { requireJobRights } from "./admission/job-rights.ts";
export { isHealthyReplica, regionHealth } from "./autopilot/health.ts";
export { RegionInspector } from "./autopilot/inspect-region.ts";
export { LOG_SYNCS, logWhetherSynced, observeLogSync, weakestSync } from "./autopilot/log-sync.ts";
export type { SlowDisks } from "./autopilot/slow-disks.ts";
export { compact, compactHere } from "./compaction/compactor.ts";
export { decodeSnapshotChunks } from "./compaction/snapshot-state.ts";
export { storeInitialSchedulerConfig } from "./initial-scheduler-config.ts";
export { encryptsVariables, isInUse, keepKeys } from "./keyring/duties.ts";
export { Identities, type IdentityClaims } from "./keyring/identities.ts";
export { type KeyFolder, keyFolder } from "./keyring/key-folder.ts";
export { IN_CLEAR, newRootKey, type RegionKeys, type VariableCipher } from "./keyring/keyring.ts";
export { keyringPeers, NO_PEERS, openKeyring, openWrappingKeys } from "./keyring/open-keyring.ts";
export type { WrappingKeys } from "./keyring/wrapping-keys.ts";
export { createLeader, type FederationDuties, type Leader, type ServerDuties } from "./leader.ts";
export { logVersionOf, Membership, ownMember } from "./membership/membership.ts";
export { Figures, type Meter, NO_METER, type Sampled } from "./metrics/figures.ts";
export { requestTimes } from "./metrics/metered.ts";
export { readResetIndex } from "./replica/acl-reset.ts";
export { hasEmbeddedLog } from "./replica/check-folder.ts";
export { type CutOff, refuseIfCutOff, watchCutOff } from "./replica/cut-off.ts";
export { selectAndFollowLog } from "./replica/follow-log.ts";
export { HeapGuard } from "./replica/heap-guard.ts";
export { acknowledgeLosses, hasJournal, inspectLog } from "./replica/inspect-log.ts";
export { LocalStore, openLocalStore } from "./replica/local-store.ts";
export type { LogPeers } from "./replica/log-peers.ts";
export { describeLoss } from "./replica/lost-entries.ts";
export {
  type LocalDisk,
  type OpenRegion,
  openRegion,
  type RegionConnection,
  RegionOpener,
} from "./replica/open-region.ts";
export { type OpenedReplica, openReplica, type ReplicaDeps } from "./replica/open-replica.ts";
export { isRebuildAsked, readLogStatus, takeRebuildRequest, writeLogStatus } from "./replica/operator-files.ts";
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
export { REPLICAS_MAX } from "./replica/replicas-max.ts";
export { requestRebuild } from "./replica/request-rebuild.ts";
export { serverFolder } from "./replica/server-folder.ts";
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
export { SnapshotUploads } from "./snapshots/snapshot-uploads.ts";
export { keepSnapshots, takeSnapshot } from "./snapshots/snapshots.ts";
export { gatherSpans } from "./span-queries.ts";
export { raiseBeforeServing, untilRaised } from "./upgrade/raise.ts";
export { startWorkers, type Workers } from "./worker/workers.ts";
