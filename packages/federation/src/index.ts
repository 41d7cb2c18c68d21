export { checkBootstrap } from "./authoritative/bootstrap.ts";
export { runAclDuties } from "./authoritative/duties.ts";
export { sharedTables } from "./authoritative/namespaces-and-pools.ts";
export { describeCommand, planReplication, type ReplicationDeps, replicate } from "./authoritative/replication.ts";
export { isShared, newestFirst, recordingRevisions } from "./authoritative/revisions.ts";
export { type AskRoom, type FailoverPlan, failoverLacks, planFailover, planSingleton } from "./failover/dry-run.ts";
export { failoverWarnings, regionStatusOf } from "./failover/status.ts";
export { type Ask, askRegions, metaOf, type RegionResponse, type RegionsAsked } from "./fan-out/ask-regions.ts";
export { eventsOfAllRegions } from "./fan-out/events.ts";
export { askLastKnown } from "./fan-out/last-known.ts";
export { listAllRegions } from "./fan-out/lists.ts";
export { askNearest } from "./fan-out/nearest.ts";
export { gatherStatuses, type StatusSources } from "./job-regions/gather.ts";
export { joinStatuses } from "./job-regions/join.ts";
export { localStatuses, multiregionJobNames } from "./job-regions/local-status.ts";
export type { LoopContext } from "./loop.ts";
export { runFederation } from "./loop.ts";
export { runOutbox } from "./outbox/delivery.ts";
export { type QueueDeps, Queued, sendOrQueue } from "./outbox/enqueue.ts";
export { sendWrite } from "./outbox/queued-writes.ts";
export { isRejection } from "./outbox/rejections.ts";
export { successorsOf } from "./plan/holder.ts";
export { planJob } from "./plan/plan.ts";
export type { Compression } from "./read-replicas/compression.ts";
export { connectFeed } from "./read-replicas/connect-feed.ts";
export { createFeed, type Feed } from "./read-replicas/feed.ts";
export type { FromReplicaProcess, LogLevel, ReplicaRead, ToReplicaProcess } from "./read-replicas/messages.ts";
export { ReadReplica } from "./read-replicas/read-replica.ts";
export { keepReadReplicas, type ReadReplicas } from "./read-replicas/read-replicas.ts";
export { readFromRegionOrReplica, readFromReplica, undefinedIfDenied } from "./read-replicas/stale-read.ts";
export { applyCounts, countsOf, groupCounts, loweredCounts, preservedCounts } from "./regional-jobs/counts.ts";
export { localDifferences, stopsEverywhere } from "./regional-jobs/differences.ts";
export { asReceived, createGlobalWrites, type GlobalWrites } from "./regional-jobs/global-writes.ts";
export {
  lastGoodRegistration,
  newestRegistration,
  type Registration,
  registrationOf,
} from "./regional-jobs/registrations.ts";
export { inferSubmitted, recoverSubmitted, wasStored } from "./regional-jobs/submitted.ts";
export type { MethodContract } from "./remote-call.ts";
export { isUnreachable } from "./remote-call.ts";
export { createSingletons } from "./singleton/create.ts";
export { isFounded } from "./singleton/decide.ts";
export { singletonKeys } from "./singleton/leader.ts";
export { LEASE_RULES, type LeaseRules } from "./singleton/rules.ts";
export type { Singletons } from "./singleton/singletons.ts";
export { Timers } from "./timers.ts";
export { variableSender } from "./variables/send.ts";
export { type Inspected, variableStatusOf } from "./variables/status.ts";
export { runVariableSync } from "./variables/sync.ts";
export { isPassing, mayGetTraffic, nextHealthChange, type Observation } from "./view/health.ts";
export { progressOf } from "./view/progress.ts";
export { regionReportOf } from "./view/report.ts";
export { isVote } from "./view/view.ts";
