/** The timing of node heartbeats. The defaults in `HEARTBEAT_TIMING` are Nomad's. */
export interface HeartbeatTiming {
  readonly ttlMinMs: number;
  /** The target limit on heartbeats per second in the region. TTLs grow with the node count to stay within it. */
  readonly perSecondMax: number;
  /** Extra time after a node's TTL before its heartbeat counts as missed. */
  readonly graceMs: number;
  /** A node's time to find another server, counted from the first election after its last heartbeat. */
  readonly failoverMs: number;
}

export const HEARTBEAT_TIMING: HeartbeatTiming = {
  ttlMinMs: 10_000,
  perSecondMax: 50,
  graceMs: 10_000,
  failoverMs: 300_000,
};

export function heartbeatTimingOf(server: {
  readonly minHeartbeatTtlMs: number;
  readonly maxHeartbeatsPerSecond: number;
  readonly heartbeatGraceMs: number;
  readonly failoverHeartbeatTtlMs: number;
}): HeartbeatTiming {
  return {
    ttlMinMs: server.minHeartbeatTtlMs,
    perSecondMax: server.maxHeartbeatsPerSecond,
    graceMs: server.heartbeatGraceMs,
    failoverMs: server.failoverHeartbeatTtlMs,
  };
}

/** A node's TTL: the milliseconds within which it must send a heartbeat. `fraction` in [0, 1) adds jitter. */
export function ttlFor(nodeCount: number, fraction: number, timing: HeartbeatTiming = HEARTBEAT_TIMING): number {
  return baseTtlMs(nodeCount, timing) * (1 + fraction);
}

/** The heartbeat timeout: the longest TTL that any server may have given a node, plus the grace time. */
export function patienceMs(nodeCount: number, timing: HeartbeatTiming = HEARTBEAT_TIMING): number {
  return 2 * baseTtlMs(nodeCount, timing) + timing.graceMs;
}

function baseTtlMs(nodeCount: number, timing: HeartbeatTiming): number {
  return Math.max(timing.ttlMinMs, (nodeCount / timing.perSecondMax) * 1000);
}
