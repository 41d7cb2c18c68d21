import type { RegionBus } from "@steppe/log";

/** The part of the region's message bus that the leader's duties and the workers use. */
export type Bus = Omit<RegionBus, "close">;

export const SUBJECTS = {
  /** Takes a BrokerDequeueRequest and returns a BrokerDequeueResponse. Served by the leader only. */
  dequeue: "broker.dequeue",
  /** Takes a BrokerAckRequest and returns a BrokerAckResponse. Served by the leader only. */
  ack: "broker.ack",
  /** Carries BrokerTouch, a worker's keep-alive for the evaluations that it is processing. */
  touch: "broker.touch",
  /** Carries BrokerLeave, which a worker sends when it stops. */
  leave: "broker.leave",
  /** Takes an empty payload and returns a BrokerStatus. Served by the leader only. */
  status: "broker.status",
  /** Carries HeartbeatBatch, published by the server that received the nodes' heartbeats. */
  heartbeat: "heartbeat",
  /** Takes a HeartbeatHistoryRequest and returns a HeartbeatHistory. Served by every server. */
  heartbeatHistory: "heartbeat.history",
  /** Carries FederationTimers, published by the leader, and by every server at `timersWanted`. */
  timers: "federation.timers",
  /** Carries an empty payload, published by a server that starts. */
  timersWanted: "federation.timers-wanted",
} as const;

/**
 * A living worker asks for evaluations every second, and repeats a lost request within 2.5 s. Twice that leaves room
 * for a busy machine, on which the worker or NATS stalls.
 */
export const WORKER_GONE_AFTER_MS = 5_000;
