import type { Lease } from "@steppe/proto";
import type { LeaseDeps } from "./deps.ts";

/** The durations that derive from the lease's TTL. */
export interface LeaseTiming {
  readonly ttlMs: number;
  /** The holder renews this long after sending its last successful claim or renewal. */
  readonly renewAfterMs: number;
  /** The delay before a failed claim or renewal is retried. */
  readonly retryMs: number;
}

/** Renewing after a third of the TTL leaves time for a second and third attempt. */
export function timingOf(ttlMs: number): LeaseTiming {
  return { ttlMs, renewAfterMs: ttlMs / 3, retryMs: ttlMs / 10 };
}

const STRETCHED_MAX_MS = 60_000;

/**
 * The TTL to ask for while log entries take `latencyMs`. A lease must outlast its own commit and that of the next renewal.
 * Each may first wait for another entry, which makes four latencies; two more are a margin. A slow log's latency varies
 * with its load, so the TTL falls only gradually from `lastMs`, unless the latency has dropped to a fraction.
 */
export function stretchedTtlMs({ ttlMs }: LeaseTiming, latencyMs: number, lastMs: number): number {
  const neededMs = 6 * latencyMs;
  const fallingMs = Math.min(0.95 * lastMs, 5 * neededMs);
  return Math.max(ttlMs, Math.min(Math.round(Math.max(neededMs, fallingMs)), STRETCHED_MAX_MS));
}

/**
 * When the holder must stop leading under a claim or renewal that it sent at `sentMs`. The last tenth of the TTL is a margin
 * for clocks that run at different rates, and far exceeds real drift, even in a virtual machine.
 */
export function safeUntilMs(sentMs: number, ttlMs: number): number {
  return sentMs + ttlMs * 0.9;
}

/** The lease as last seen in the applied log, with its expiry converted to the local monotonic clock. */
export interface SeenLease {
  /** 0 if no lease was ever claimed. */
  readonly term: number;
  readonly holder: string;
  /** The log index of the lease's last change, which a new claim must cite. */
  readonly index: number;
  /** Whether the lease was already released or expired when it was seen. */
  readonly free: boolean;
  /** This server's estimate of when the lease expires and can no longer be renewed, on the local monotonic clock. */
  readonly runsOutMs: number;
}

/**
 * Converts a lease, seen at log time `logTimeNs` (the time of the last applied entry), to the local clock. The lease's
 * remaining log time is added to the monotonic `nowMs`, so differences between the servers' wall clocks do not matter.
 */
export function see(lease: Readonly<Lease> | undefined, logTimeNs: number, nowMs: number): SeenLease {
  if (lease === undefined) return { term: 0, holder: "", index: 0, free: true, runsOutMs: nowMs };
  const leftMs = Math.max(0, (lease.Expires - logTimeNs) / 1e6);
  const { Term: term, Holder: holder, Index: index } = lease;
  return { term, holder, index, free: leftMs === 0, runsOutMs: nowMs + leftMs };
}

/**
 * Converts the lease that the server named `self` finds at startup to the local clock.
 *
 * If another server holds the lease and the log has entries after the lease's last change, the lease counts as just
 * renewed: one of those entries may have made log time (the time of the last applied entry) jump ahead. That does not
 * delay the restart of a whole region, because the rule does not apply to the last holder's own lease.
 *
 * Log time stands still while a region is down, so the wall clock is checked too. If by that clock the lease expired at
 * least one TTL ago, the server waits at most half a TTL before it claims. If the wall clock is wrong, a live holder
 * renews the lease within that wait.
 */
export function seeAtStart(
  { lease, index, time }: LeaseDeps["view"],
  self: string,
  wallNs: number,
  nowMs: number,
  timing: LeaseTiming,
): SeenLease {
  if (lease === undefined) return see(lease, time, nowMs);
  const ttlNs = timing.ttlMs * 1e6;
  const mayBeHeld = lease.Holder !== self && lease.Index < index;
  const seen = see(lease, mayBeHeld ? Math.min(time, lease.Expires - ttlNs) : time, nowMs);
  const longPast = wallNs - lease.Expires >= ttlNs;
  return longPast ? { ...seen, runsOutMs: Math.min(seen.runsOutMs, nowMs + timing.ttlMs / 2) } : seen;
}

/** The time at which a server that is not the holder claims the lease. `jitter` in [0, 1) staggers the servers. */
export function claimAtMs(seen: SeenLease, jitter: number, timing: LeaseTiming): number {
  // A released or expired lease needs no margin for clock drift, only enough jitter that the servers do not all claim
  // at once.
  return seen.runsOutMs + jitter * timing.ttlMs * (seen.free ? 0.01 : 0.1);
}

/** The holder's local record of its lease. */
export interface HeldLease {
  readonly term: number;
  /** The monotonic time at which the holder stops leading. */
  readonly endMs: number;
  /** Whether a renewal is in flight. */
  readonly renewing: boolean;
  /** The monotonic time at which the next renewal is due. */
  readonly renewAtMs: number;
}

export type HolderAction =
  | { readonly kind: "resign"; readonly reason: string }
  | { readonly kind: "renew" }
  | { readonly kind: "wait"; readonly ms: number };

/** The holder's next action. The holder resigns by its own clock before any other server can acquire the lease. */
export function decideHolder(held: HeldLease, seen: SeenLease, nowMs: number): HolderAction {
  if (seen.term > held.term) return { kind: "resign", reason: `term ${seen.term} is held by ${seen.holder}` };
  const { endMs } = held;
  if (nowMs >= endMs) return { kind: "resign", reason: `term ${held.term} was not renewed in time` };
  if (!held.renewing && nowMs >= held.renewAtMs) return { kind: "renew" };
  return { kind: "wait", ms: Math.min(endMs, held.renewing ? endMs : held.renewAtMs) - nowMs };
}
