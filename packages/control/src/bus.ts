import type { RegionBus } from "@steppe/log";

/** What the duties need of the region's bus. */
export type Bus = Omit<RegionBus, "close">;

export const SUBJECTS = {
  /** BrokerDequeueRequest, BrokerDequeueResponse. Served by the leader only. */
  dequeue: "broker.dequeue",
  /** BrokerAckRequest, BrokerAckResponse. Served by the leader only. */
  ack: "broker.ack",
  /** BrokerTouch. */
  touch: "broker.touch",
  /** BrokerLeave. */
  leave: "broker.leave",
  /** HeartbeatBatch, from whichever server the nodes talk to. */
  heartbeat: "heartbeat",
  /** HeartbeatHistoryRequest, HeartbeatHistory. Served by every server. */
  heartbeatHistory: "heartbeat.history",
} as const;
