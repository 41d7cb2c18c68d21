export { type Applied, apply } from "./apply.ts";
export { Changes, type CommandName, type JobKey, jobKey, splitJobKey, type TableName, variableKey } from "./changes.ts";
export { defaultAutopilotConfiguration } from "./commands/autopilot-configuration.ts";
export { isCollectable, isJobCollectable } from "./commands/collect-garbage.ts";
export { rollbackVersion, runningDescription, waitsForRegions } from "./commands/deployment-lifecycle.ts";
export { DigestMismatchError } from "./commands/lease.ts";
export { whyKeptOut } from "./commands/purged-nodes.ts";
export { isOver, KEY_REUSED } from "./commands/queued-writes.ts";
export { missingPlace, singletonElsewhere, transitionConflict } from "./commands/register-job.ts";
export { stopCovers } from "./commands/rollouts.ts";
export { blanks } from "./commands/root-keys.ts";
export { COUNTS_RESTORED, hasRestoredCounts, mayScale } from "./commands/scale-job.ts";
export { defaultSchedulerConfiguration } from "./commands/scheduler-configuration.ts";
export { admissionProblem, leaseAdmitting } from "./commands/singleton-leases.ts";
export { sameLease, sameVoters } from "./commands/singleton-votes.ts";
export { eraOf } from "./commands/step-time.ts";
export { decodeSnapshot, SnapshotDecoder } from "./decode-snapshot.ts";
export { encodeSnapshot, SNAPSHOT_FORMAT } from "./encode-snapshot.ts";
export { LOG_VERSION, logSupportsNew as logSupports } from "./log-version.ts";
export { withJob } from "./overlay.ts";
export { deploysRegistration, provedVersions, provesVersion } from "./proof.ts";
export { groupNameIn, renamed } from "./renamed-groups.ts";
export { SnapshotRecords } from "./snapshot-records.ts";
export { readIndexOf, withReadIndex } from "./stale-read.ts";
export {
  currentDeployment,
  hasFoundNoNode,
  lastGoodVersion,
  movesCounts,
  type StartVersion,
  spansRegions,
  startVersionOf,
} from "./start-version.ts";
export { State } from "./state.ts";
export { hasRestarted, steadyFrom } from "./steady.ts";
export { hasPassedOnRoom, stoppingHolders } from "./stopping.ts";
export { tableDigests } from "./table-digests.ts";
export { AllocationState, type Ask, askOf, groupOf } from "./tables/allocations.ts";
export { isOpen } from "./tables/evaluations.ts";
export { instanceKey } from "./tables/holdings.ts";
export { HoldingsOverlay, type HoldingsView } from "./tables/holdings-overlay.ts";
export {
  dynamicVolume,
  isSingleWriter,
  requestsFor,
  sourceOf,
  volumeUserOf,
  writersConflict,
} from "./tables/host-volumes.ts";
export type { Index, Indexed, IndexKind } from "./tables/lazy-indexes.ts";
export { addressFor, type DynamicRange, type HostAddress, type NodeNetworks } from "./tables/node-networks.ts";
export { capacityOf, isUsable } from "./tables/nodes.ts";
export { failingServicesOf } from "./tables/registrations.ts";
export { type ServiceKey, serviceKey } from "./tables/services.ts";
export { addsTo, isNewer, replicatesTo } from "./variable-versions.ts";
export type { AllocationView, DeploymentView, JobDeploymentsView, JobView, NodeColumns, StateView } from "./view.ts";
export { failsOver, isSingleton, wantedCount } from "./wanted-count.ts";
