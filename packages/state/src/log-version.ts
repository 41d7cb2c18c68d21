/**
 * The newest version of log entries that this build reads. Raise it with any change to a command or to its effect, and
 * use the change only once `state.logVersion` has reached it. docs/development/formats.md lists the versions.
 */
export const LOG_VERSION = 14;

/** Added queued writes. */
export const QUEUED_WRITES_LOG_VERSION = 4;
/** Added failover, and the registrations of multiregion jobs. */
export const FAILOVER_LOG_VERSION = 6;
/** Added the results of checks, and services as their nodes resolve them. */
export const CHECKS_LOG_VERSION = 7;
/** Added `CoveredRegion.Drain`. */
export const DRAIN_ID_LOG_VERSION = 7;
export const HOST_VOLUMES_LOG_VERSION = 7;
export const SCALING_INDEX_LOG_VERSION = 7;
/** Added who registered a job or drained a node, a job's source in derived versions, and a scheduler setting. */
export const AUTHORS_LOG_VERSION = 7;
/** Added `OwedCopies.JobRegions`: a global stop spares other jobs of the same ID. */
export const STOP_REGIONS_LOG_VERSION = 8;
/** An allocation stopped by its node triggers an evaluation; a newly usable node triggers none for sysbatch jobs. */
export const NODE_EVALUATIONS_LOG_VERSION = 8;
/** A registration that moves counts between regions keeps the old allocations until the new ones are healthy. */
export const COUNT_MOVE_LOG_VERSION = 9;
/** Added each job version's registration, preserved counts and global promotion. Failover settings update in place. */
export const REGIONAL_JOBS_LOG_VERSION = 9;
/** Added the votes and leases of singletons. */
export const SINGLETON_LOG_VERSION = 10;
export const REPLICATED_VARIABLES_LOG_VERSION = 10;
/** Added `Task.InterpolatesAsNomad`. Older readers skip the field, so only this region's servers need this version. */
export const INTERPOLATION_LOG_VERSION = 11;
/** A dispatched job is evaluated like any other, and only an active periodic job can be force-launched. */
export const LAUNCHES_LOG_VERSION = 11;
/** An allocation's services are deregistered as soon as one task's end causes its other tasks to be stopped. */
export const GROUP_END_LOG_VERSION = 11;
/** Added the extra claims of namespaces. */
export const EXTRA_CLAIMS_LOG_VERSION = 11;
/** Added `StopAllocation.Reschedule`. */
export const STOP_RESCHEDULE_LOG_VERSION = 11;
/** A variable lock uses the requested ID, TTL and lock delay, and a renewal keeps the variable's `ModifyIndex`. */
export const LOCK_TERMS_LOG_VERSION = 11;
/** Added `JobFailover.History` and `SingletonLease.History`. */
export const FAILOVER_HISTORY_LOG_VERSION = 12;
/** A launch of a singleton that a node drain has stopped is reported as missed. */
export const DRAINED_LAUNCH_LOG_VERSION = 12;
/** A stopped allocation is marked lost when its node is down, and can be garbage-collected if it never started. */
export const ALLOCATION_ENDS_LOG_VERSION = 13;
/** A change of affinities or spreads needs no canaries when failover changes a count. */
export const PREFERENCES_LOG_VERSION = 13;
/** Added a limit on the total bytes of remembered outcomes. */
export const OUTCOME_BYTES_LOG_VERSION = 13;
/** A variable is stored only if its root key exists. */
export const ROOT_KEY_CHECK_LOG_VERSION = 13;
/** Added the stored inputs of multiregion plans: proved versions, rollout holds, and how a singleton's lease ended. */
export const PLAN_LOG_VERSION = 14;

export function refuseNewerLog(version: number): void {
  if (version <= LOG_VERSION) return;
  throw new Error(
    `the region uses log version ${version}; this version reads up to ${LOG_VERSION}. Upgrade this agent`,
  );
}
