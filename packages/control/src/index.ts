export { Broker, type BrokerStats } from "./broker/broker.ts";
export type { BrokerNeeds } from "./broker/needs.ts";
export { type BrokerOptions, type BrokerSettings, brokerSettings } from "./broker/options.ts";
export type { QueueLimits, QueueStats } from "./broker/queue.ts";
export { type Bus, SUBJECTS } from "./bus.ts";
export { collectEverything } from "./gc/loop.ts";
export { GC_SETTINGS, type GcSettings } from "./gc/needs.ts";
export { HeartbeatCollector } from "./heartbeat/collector.ts";
export { HEARTBEAT_TIMING, type HeartbeatTiming, heartbeatTimingOf, ttlFor } from "./heartbeat/decide.ts";
export { type NodeLiveness, watchHeartbeats } from "./heartbeat/heard-nodes.ts";
export { LeaderDuties, type LeaderNeeds, type LeaderOptions } from "./leader.ts";
export type { LeaseNeeds, LeaseOptions } from "./lease/needs.ts";
export { Leadership, type OnGain } from "./lease.ts";
export { handOut } from "./multiregion/hand-out.ts";
export {
  type RegionStanding,
  ROLLOUT_TIMING,
  type RolloutTiming,
  type RouteTo,
  type WriteSender,
} from "./multiregion/needs.ts";
export {
  deliverEarlierCopies,
  isBehindQueuedWrite,
  pendingWrites,
  pendingWritesOn,
  type WriteTarget,
} from "./multiregion/order.ts";
export { rolloutStatus } from "./multiregion/own-part.ts";
export { isRefusal, refusalOf } from "./multiregion/refusals.ts";
export { type CronTicks, cronError, cronTicks, latestLaunch, nextLaunch } from "./periodic/cron.ts";
export type { AppliedEntry, OnApplied, Propose, WaitFor } from "./region-log.ts";
export type { WorkerNeeds, WorkerOptions, WorkerSettings } from "./worker/needs.ts";
export { Worker, type WorkerStats } from "./worker/worker.ts";
