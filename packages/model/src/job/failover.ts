// What a job's meta says about regional failover. It is meta so that the job file stays valid for Nomad's tools.

import { type Job, own } from "@steppe/proto";
import { didYouMean } from "../text/did-you-mean.ts";
import { quote } from "../text/go-text.ts";
import { MILLISECOND, parseDuration, SECOND } from "../time.ts";
import { FAILOVER_AFTER, SINGLETON, singletonProblems, UNHEALTHY, VOTERS } from "./singleton.ts";

const FAILBACK_AFTER = "steppe_failback_after";
const STANDBY = "steppe_failover_standby";
const KEYS: readonly string[] = [FAILOVER_AFTER, FAILBACK_AFTER, STANDBY, UNHEALTHY];
const SINGLETON_KEYS: readonly string[] = [SINGLETON, VOTERS, FAILOVER_AFTER, UNHEALTHY];
/** Wide enough to catch a misspelt key, which would otherwise turn failover off without a word. */
const RESERVED = /^steppe[-_.]?(fail[-_.]?(over|back)|singleton)/i;
const FAILBACK_DEFAULT = "30s";

export interface FailoverPolicy {
  readonly afterMs: number;
  readonly failbackMs: number;
  /** Regions that run nothing until another one is lost. */
  readonly standbys: readonly string[];
  /** Whether the instances that a reachable region fails to keep healthy move too. */
  readonly movesUnhealthy: boolean;
}

/** Undefined for a singleton, for a job that does not ask for failover, and for one that was stored with values that are refused today. */
export function failoverPolicyOf({ Type, Meta, Multiregion }: Job): FailoverPolicy | undefined {
  if (Multiregion === undefined || (Type || "service") !== "service" || own(Meta, SINGLETON) === "true")
    return undefined;
  const afterMs = durationMs(own(Meta, FAILOVER_AFTER) ?? "");
  const failbackMs = durationMs(own(Meta, FAILBACK_AFTER) ?? FAILBACK_DEFAULT);
  if (afterMs === undefined || failbackMs === undefined) return undefined;
  return { afterMs, failbackMs, standbys: standbysOf(Meta), movesUnhealthy: own(Meta, UNHEALTHY) === "true" };
}

export function failoverProblems(job: Job): string[] {
  const misplaced = misplacedKeys(job);
  const isSingleton = own(job.Meta, SINGLETON) === "true";
  const keys = reservedKeys(job.Meta).filter((key) => key !== SINGLETON || own(job.Meta, key) !== "false");
  if (misplaced.length > 0 || keys.length === 0) return misplaced;
  if (isSingleton) {
    const allowed = `a singleton's keys are ${SINGLETON_KEYS.join(", ")}`;
    const others = keys.filter((key) => !SINGLETON_KEYS.includes(key));
    const misvalued = (keys.includes(UNHEALTHY) ? valueProblem(UNHEALTHY, job.Meta, []) : undefined) ?? [];
    return [
      others.map((key) => `Meta key ${quote(key)} does not apply: ${allowed}`),
      misvalued,
      singletonProblems(job),
    ].flat();
  }
  const regions = job.Multiregion?.Regions.map(({ Name }) => Name) ?? [];
  const problems = keys.flatMap((key) => valueProblem(key, job.Meta, regions) ?? []);
  if (problems.length === 0 && !keys.includes(FAILOVER_AFTER))
    problems.push(`Meta ${keys[0]} requires ${FAILOVER_AFTER}`);
  if (job.Type !== "service") problems.push(`Meta ${keys[0]} is for service jobs, not for type ${quote(job.Type)}`);
  if (regions.length < 2) problems.push(`Meta ${keys[0]} requires a multiregion block with at least two regions`);
  return problems;
}

function valueProblem(key: string, meta: Job["Meta"], regions: readonly string[]): string | undefined {
  if (key === VOTERS) return `Meta ${key} requires ${SINGLETON} = "true"`;
  if (!KEYS.includes(key) && key !== SINGLETON)
    return `Unknown meta key ${quote(key)}: the failover keys are ${[...KEYS, SINGLETON, VOTERS].join(", ")}${didYouMean(key, [...KEYS, SINGLETON, VOTERS])}`;
  const value = own(meta, key) ?? "";
  if (key === UNHEALTHY || key === SINGLETON)
    return ["true", "false"].includes(value) ? undefined : `Meta ${key} must be "true" or "false", not ${quote(value)}`;
  if (key !== STANDBY) {
    if (durationMs(value) !== undefined) return undefined;
    return `Meta ${key} must be a duration of at least 1s, such as "10s", not ${quote(value)}`;
  }
  const standbys = standbysOf(meta);
  const unknown = standbys.find((name) => !regions.includes(name));
  if (unknown !== undefined)
    return `Meta ${key} names ${quote(unknown)}, which is not a region in the multiregion block${didYouMean(unknown, regions)}`;
  return regions.every((name) => standbys.includes(name)) ? `Meta ${key} leaves no region to run the job` : undefined;
}

/** All regions have to decide by the same policy, and it moves whole jobs. */
function misplacedKeys({ Multiregion, TaskGroups }: Job): string[] {
  const problems: string[] = [];
  const check = (kind: string, parts: readonly { readonly Name: string; readonly Meta: Job["Meta"] }[]) => {
    for (const { Name, Meta } of parts) {
      for (const key of reservedKeys(Meta)) {
        problems.push(`Meta key ${quote(key)} belongs in the job's meta, not in ${kind} ${quote(Name)}`);
      }
    }
  };
  check("region", Multiregion?.Regions ?? []);
  check("group", TaskGroups);
  for (const { Tasks } of TaskGroups) check("task", Tasks);
  return problems;
}

function reservedKeys(meta: Job["Meta"]): string[] {
  return Object.keys(meta).filter((key) => RESERVED.test(key));
}

function standbysOf(meta: Job["Meta"]): string[] {
  return (own(meta, STANDBY) ?? "").split(/[\s,]+/).filter((name) => name !== "");
}

/** Regions ask each other twice a second, so anything shorter than a second could not be kept. */
function durationMs(text: string): number | undefined {
  const duration = parseDuration(text) ?? 0;
  return duration >= SECOND ? duration / MILLISECOND : undefined;
}
