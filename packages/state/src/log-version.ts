/**
 * The newest version of log entries that this build reads. Raise it with any change to a command or to its effect, and
 * use the change only where `logSupports` allows it. docs/development/formats.md lists the versions.
 */
export const LOG_VERSION = 19;

/** The first log version of each rule that changed. What a version only added needs no entry once all peers have it. */
export const LOG_FEATURES = {
  tableDigests: 5,
  /** Added failover, and the registrations of multiregion jobs. */
  failover: 6,
  /** Added the results of checks, and services as their nodes resolve them. */
  checks: 7,
  /** Added who registered a job or drained a node, a job's source in derived versions, and a scheduler setting. */
  authors: 7,
  /** Added `OwedCopies.JobRegions`: a global stop spares other jobs of the same ID. */
  stopRegions: 8,
  /** An allocation stopped by its node triggers an evaluation; a newly usable node triggers none for sysbatch jobs. */
  nodeEvaluations: 8,
  /** A registration that moves counts between regions keeps the old allocations until the new ones are healthy. */
  countMove: 9,
  /** Added each job version's registration, preserved counts and global promotion. Failover settings update in place. */
  regionalJobs: 9,
  /** Added the votes and leases of singletons. */
  singleton: 10,
  /** A dispatched job is evaluated like any other, and only an active periodic job can be force-launched. */
  launches: 11,
  /** An allocation's services are deregistered as soon as one task's end causes its other tasks to be stopped. */
  groupEnd: 11,
  /** A variable lock uses the requested ID, TTL and lock delay, and a renewal keeps the variable's `ModifyIndex`. */
  lockTerms: 11,
  /** Added `JobFailover.History` and `SingletonLease.History`. */
  failoverHistory: 12,
  /** A launch of a singleton that a node drain has stopped is reported as missed. */
  drainedLaunch: 12,
  /** A stopped allocation is marked lost when its node is down, and can be garbage-collected if it never started. */
  allocationEnds: 13,
  /** A change of affinities or spreads needs no canaries when failover changes a count. */
  preferences: 13,
  /** Added a limit on the total bytes of remembered outcomes. */
  outcomeBytes: 13,
  /** A variable is stored only if its root key exists. */
  rootKeyCheck: 13,
  /** Added the stored inputs of multiregion plans: proved versions, rollout holds, and how a singleton's lease ended. */
  plan: 14,
  /** Added that this region has given up a registration, and that another has stopped the job. */
  localChanges: 15,
  /** Counts that were moved by a registration that this region has missed keep their allocations too. */
  missedCountMove: 15,
  /** Added `SingletonLease.AdmittedLaunches`. */
  admittedLaunches: 15,
  /** A job keeps its newest stable version, and forgets the groups that none of its versions or allocations has. */
  jobHistory: 16,
  /** A task's services are deregistered while it shuts down for a restart, or waits out its shutdown delay. */
  taskShutdown: 16,
  /** Garbage collection can delete expired one-time tokens. */
  oneTimeTokenGc: 16,
  /** Every multiregion job has start versions and keeps moved counts. An update that fits no node has a deadline. */
  startVersions: 17,
  /** Added `RestoreCounts`. A multiregion job's rollback keeps its total, and takes turns. */
  regionalRollback: 17,
  /** A job can be scaled while its deployment waits for other regions. */
  scalingInRollout: 17,
  /** An allocation holds its resources and ports until its node reports its end. */
  heldResources: 18,
  /** Running a multiregion job again after its rollout failed starts a new rollout. */
  rolloutRetry: 18,
  /** A job that was tagged or started after garbage collection chose it is not deleted. */
  neutralGc: 18,
  /** A job version keeps its submitted `Stop`, and a stopped job can be scaled. */
  submittedStop: 18,
  /** A group of a system or sysbatch job with count 0 runs nothing. */
  systemCount: 18,
  /** A job takes over the children of an earlier job with its ID. A deleted child counts as dead. */
  children: 18,
  /** A scaling or a rollback keeps a stable job stable. */
  inheritedStability: 18,
  /** A promotion also marks the groups without canaries, and succeeds if there are none. */
  plainPromotion: 18,
  /**
   * Evaluations and the outbox keep the trace of the write that led to them, and evaluations their worker. No digest
   * covers those fields of an evaluation, so `Command.Traceparent` needs only this region's servers at this version.
   */
  traces: 18,
  /** A purged node is remembered, and returns only as ineligible or with a new introduction token. */
  purgedNodes: 19,
  /** No digest covers the secret of a token, so other regions get masks in place of secrets. */
  maskedSecrets: 19,
  /** The region's time follows the leader's entries, and can be set back. */
  regionTime: 19,
  /** Any change of what a node offers evaluates the system jobs, not only a new computed class. */
  nodeOffers: 19,
} as const;

type Feature = keyof typeof LOG_FEATURES;
type NewFeature = { [F in Feature]: (typeof LOG_FEATURES)[F] extends typeof LOG_VERSION ? F : never }[Feature];

export function logSupports(version: number, feature: Feature): boolean {
  return version >= LOG_FEATURES[feature];
}

/** `logSupports` for other packages. They never get a state below the previous version, so it has all older features. */
export const logSupportsNew: (version: number, feature: NewFeature) => boolean = logSupports;

export function refuseNewerLog(version: number): void {
  if (version <= LOG_VERSION) return;
  throw new Error(
    `the region uses log version ${version}; this version reads up to ${LOG_VERSION}. Upgrade this agent`,
  );
}
