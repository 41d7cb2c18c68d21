// What a job's meta says about running in one region at a time, and the timing that servers and nodes share.

import { type Job, own } from "@steppe/proto";
import { quote } from "../text/go-text.ts";
import { MILLISECOND, parseDuration, SECOND } from "../time.ts";

export const SINGLETON = "steppe_singleton";
/** Named like the failover keys, because 3dc1b24a rejects those that it does not know. */
export const VOTERS = "steppe_failover_voters";
export const FAILOVER_AFTER = "steppe_failover_after";
export const UNHEALTHY = "steppe_failover_unhealthy";
/** The node attribute that lists, with commas, the drivers whose tasks the node ends at a deadline without its agent. */
export const FENCING_DRIVERS = "steppe.fencing.drivers";

const TTL_DEFAULT = "30s";
/** Tasks are signalled 11 s after the first renewal that fails. One round of a log's election takes up to 9 s. */
const TTL_MIN = 15 * SECOND;
const VOTERS_MIN = 3;

export interface SingletonPolicy {
  /** Nanoseconds. */
  readonly ttl: number;
  /** Sorted. */
  readonly voters: readonly string[];
  /** Whether the job also moves when its holder cannot keep it healthy. */
  readonly movesUnhealthy: boolean;
}

/** All in milliseconds. */
export interface SingletonTiming {
  readonly renewEveryMs: number;
  /** From when a node sent the request that was granted: its tasks get their kill signal, and then SIGKILL. */
  readonly signalAfterMs: number;
  readonly killAfterMs: number;
  /** From when a voter has applied its vote. It is one renewal longer than the TTL, which counts from the loss. */
  readonly expiresAfterMs: number;
}

/** The gap between the kill and the expiry allows for clocks that run at different rates, and for a slow kill. */
export function singletonTimingOf(ttl: number): SingletonTiming {
  const ttlMs = ttl / MILLISECOND;
  const renewEveryMs = ttlMs / 15;
  return { renewEveryMs, signalAfterMs: ttlMs * 0.8, killAfterMs: ttlMs * 0.9, expiresAfterMs: ttlMs + renewEveryMs };
}

/** Undefined for other jobs. A launch of a periodic singleton has its parent's policy. */
export function singletonPolicyOf({ Meta, Multiregion }: Job): SingletonPolicy | undefined {
  if (!Multiregion?.Regions.length || own(Meta, SINGLETON) !== "true") return undefined;
  const ttl = parseDuration(own(Meta, FAILOVER_AFTER) ?? TTL_DEFAULT) ?? 0;
  const named = own(Meta, VOTERS)?.split(/[\s,]+/) ?? Multiregion.Regions.map(({ Name }) => Name);
  const voters = [...new Set(named)].filter((name) => name !== "").sort();
  return { ttl: Math.max(ttl, TTL_MIN), voters, movesUnhealthy: own(Meta, UNHEALTHY) === "true" };
}

/** For a job whose meta turns the singleton on. */
export function singletonProblems(job: Job): string[] {
  const policy = singletonPolicyOf(job);
  if (policy === undefined) return [`Meta ${SINGLETON} requires a multiregion block`];
  const problems: string[] = [];
  const after = own(job.Meta, FAILOVER_AFTER) ?? TTL_DEFAULT;
  if ((parseDuration(after) ?? 0) < TTL_MIN) {
    const why = "so that its lease outlasts an election within a region";
    problems.push(
      `Meta ${FAILOVER_AFTER} of a singleton must be a duration of at least 15s, ${why}, not ${quote(after)}`,
    );
  }
  if (policy.voters.length < VOTERS_MIN) {
    const remedy = `name them in meta ${VOTERS}, where a region can vote without running the job`;
    problems.push(
      `A singleton needs at least ${VOTERS_MIN} voting regions, and has ${policy.voters.length}: ${remedy}`,
    );
  }
  for (const { Name } of job.Multiregion?.Regions ?? []) {
    if (!policy.voters.includes(Name)) problems.push(`Meta ${VOTERS} must include region ${quote(Name)} of the job`);
  }
  // Any other batch job would run again in each region that it moves to.
  const isPeriodic = job.Type === "batch" && job.Periodic !== undefined;
  if (job.ParameterizedJob !== undefined || (job.Type !== "service" && !isPeriodic))
    problems.push(`Meta ${SINGLETON} is for service jobs and periodic batch jobs that are not parameterized`);
  if (isPeriodic && policy.movesUnhealthy)
    problems.push(`Meta ${UNHEALTHY} is for service jobs, not for periodic ones`);
  for (const { Name, Update } of job.TaskGroups) {
    if (Update?.Canary) problems.push(`Task group ${quote(Name)} of a singleton cannot run canaries beside it`);
  }
  return problems;
}
