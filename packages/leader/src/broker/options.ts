import { QUEUE_LIMITS, type QueueLimits } from "./queue.ts";

export interface BrokerOptions extends Partial<QueueLimits> {
  /** The longest time that a dequeue request is held open, even if the worker asks for longer. */
  readonly holdMaxMs?: number;
  /**
   * How long the broker waits, after a worker's acknowledgement, for its own replica to show that the evaluation has
   * ended. The worker's replica may be ahead.
   */
  readonly ackLagMs?: number;
  /** How long deliveries pause after a partial batch, so that concurrent evaluations gather into a larger batch. */
  readonly gatherMs?: number;
  /** How often the broker retries evaluations that are blocked because too many of their plans conflicted. */
  readonly conflictRetryMs?: number;
}

export type BrokerSettings = Required<BrokerOptions>;

export function brokerSettings(options: BrokerOptions = {}): BrokerSettings {
  return { ...QUEUE_LIMITS, holdMaxMs: 5_000, ackLagMs: 5_000, gatherMs: 50, conflictRetryMs: 5_000, ...options };
}

/** A failed evaluation is retried after a minute, plus up to five minutes of jitter to spread out the retries. */
export const FOLLOW_UP_MS = 60_000;
export const FOLLOW_UP_SPREAD_MS = 300_000;
