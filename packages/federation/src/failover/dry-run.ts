// `job plan` for a job with failover: simulates the loss of each region on the schedulers of the other regions.
// Registering a job runs only the check for missing prerequisites (`failoverLacks`).

import { majorityOf, quote, regionsOf, registeredCounts, SteppeError, sum } from "@steppe/model";
import { commandText } from "@steppe/model/text";
import { type GroupCount, type Job, JobRoomResponse, type TaskGroup } from "@steppe/proto";
import { apportion } from "../plan/apportion.ts";
import { countsOf, standbyWeightOf } from "../regional-jobs/counts.ts";
import type { Registration } from "../regional-jobs/registrations.ts";
import { isUnreachable } from "../remote-call.ts";
import { lackingVariables } from "../variables/lacking.ts";

/** Dry-runs the scheduler of one region, with `extra` instances on top of the region's own counts. */
export type AskRoom = (region: string, extra: GroupCount[]) => Promise<JobRoomResponse>;

/** Like `AskRoom`, but returns a `SteppeError` in `Problem` instead of throwing it. */
type Ask = (...args: Parameters<AskRoom>) => Promise<Room>;
type Room = JobRoomResponse & { readonly Problem: string; readonly isSilent: boolean };
type NamedRoom = Room & { readonly name: string };

export interface FailoverPlan {
  /** For each region with a count above 0, a line on what its loss would cause now. Empty for a singleton. */
  readonly Failover: string[];
  readonly Warnings: string[];
}

/** All known regions, whether or not the job names them. */
interface Voters {
  readonly known: readonly string[];
  readonly unreachable: readonly string[];
}

type CountOf = (region: string, group: TaskGroup) => number;

export async function planFailover(
  registration: Pick<Registration, "Job" | "Counts">,
  voters: Voters,
  askRegion: AskRoom,
): Promise<FailoverPlan> {
  const { Job: job } = registration;
  const counts = new Map(regionsOf(job).map((name) => [name, registeredCounts(registration, name)]));
  const countOf: CountOf = (region, { Name }) => counts.get(region)?.get(Name)?.Count ?? 0;
  const ask = withProblems(askRegion);
  const regions = await askAll(job, ask);
  const Warnings = [...lacksOf(job, regions), ...differencesOf(regions)];
  const able = regions.filter(({ Problem }) => Problem === "").map(({ name }) => name);
  const totalOf = (name: string) => sum(job.TaskGroups.map((group) => countOf(name, group)));
  const Failover: string[] = [];
  for (const name of regionsOf(job).filter((it) => totalOf(it) > 0)) {
    // Assume that the regions that are unreachable now are lost as well.
    const gone = [...new Set([name, ...voters.unreachable])];
    const lost = gone.filter((it) => totalOf(it) > 0);
    const count = sum(lost.map(totalOf));
    const takers = able.filter((it) => !gone.includes(it));
    const taken = await tryLoss(job, countOf, lost, takers, ask);
    const short = count - sum(taken.map(([, share]) => share));
    const outcome = taken.flatMap(([name, share]) => (share === 0 ? [] : `${name} takes ${share}`));
    if (short > 0)
      outcome.push(`no region has capacity for ${short} of ${lost.length > 1 ? "their" : "its"} ${count} allocations`);
    const hasMajority = voters.known.filter((it) => !gone.includes(it)).length >= majorityOf(voters.known.length);
    const condition = `if ${name} is lost${lost.length > 1 ? ` as well as ${lost.slice(1).join(" and ")}` : ""}`;
    const wait = hasMajority
      ? ""
      : `no majority of regions remains, and nothing moves until \`${commandText("region fail", {}, name)}\`; then `;
    const line = `${condition}, ${wait}${outcome.join(", ")}`;
    Failover.push(line);
    // With only two regions, no loss leaves a majority. `failoverWarnings` already warns about that.
    if (short > 0 || (!hasMajority && voters.known.length > 2)) Warnings.push(line);
  }
  return { Failover, Warnings };
}

/** The `job plan` warnings for a singleton. It runs in one region at a time, so there are no counts to divide. */
export async function planSingleton(job: Job, askRegion: AskRoom): Promise<FailoverPlan> {
  const regions = await askAll(job, withProblems(askRegion));
  return { Failover: [], Warnings: [...lacksOf(job, regions), ...differencesOf(regions)] };
}

/** The warnings for a job registration: which regions could not run the job, and why. */
export async function failoverLacks(job: Job, askRegion: AskRoom): Promise<string[]> {
  const regions = await askAll(job, withProblems(askRegion));
  const silent = regions.filter(({ isSilent }) => isSilent);
  const reported = regions.filter(({ isSilent }) => !isSilent);
  const usesVariables = reported.some(({ Used }) => Used?.Variables.length);
  const unchecked = silent.map(
    ({ name }) => `region ${quote(name)} did not respond, so it may lack the job's variables`,
  );
  return [...lacksOf(job, reported), ...(usesVariables ? unchecked : [])];
}

function withProblems(askRegion: AskRoom): Ask {
  return async (region, extra) => {
    try {
      return { ...(await askRegion(region, extra)), Problem: "", isSilent: false };
    } catch (error) {
      if (!(error instanceof SteppeError)) throw error;
      return { ...JobRoomResponse.create(), Problem: error.message, isSilent: isUnreachable(error) };
    }
  };
}

function askAll(job: Job, ask: Ask): Promise<NamedRoom[]> {
  return Promise.all(regionsOf(job).map(async (name) => ({ name, ...(await ask(name, [])) })));
}

function lacksOf(job: Job, regions: readonly NamedRoom[]): string[] {
  const unable = regions.filter(({ Problem }) => Problem !== "");
  const able = regions.filter(({ Problem }) => Problem === "");
  return [
    ...unable.map(({ name, Problem }) => {
      const [, kind, missing] = /nonexistent (namespace|node pool) "([\w-]+)"/.exec(Problem) ?? [];
      const create =
        kind === "namespace"
          ? commandText("namespace apply", { region: name }, missing ?? "")
          : `echo '{"Name":"${missing}"}' | ${commandText("node pool apply", { region: name, json: true }, "-")}`;
      const mend = missing === undefined ? "" : `; create it with \`${create}\``;
      return `region ${quote(name)} cannot take over: ${Problem}${mend}`;
    }),
    ...lackingVariables(job.Namespace, regionsOf(job), able),
  ];
}

function differencesOf(regions: readonly NamedRoom[]): string[] {
  return regions.flatMap(({ name, Differences }) => Differences.map((it) => `region ${quote(name)}: the job ${it}`));
}

/**
 * How many lost instances each of the regions in `takers` would place. As in a real failover, instances that do not fit
 * in one region go to the other regions.
 */
async function tryLoss(
  job: Job,
  countOf: CountOf,
  lost: readonly string[],
  takers: readonly string[],
  ask: Ask,
): Promise<[string, number][]> {
  const groups = job.TaskGroups.map((group) => ({ group, limits: new Map<string, number>() }));
  // The loop terminates, because every iteration but the last lowers the limit on some region's share.
  for (;;) {
    const divided = groups.map(({ group, limits }) => {
      const weighted = takers.map((region) => {
        return {
          region,
          weight: standbyWeightOf(job, region) ?? countOf(region, group),
          limit: limits.get(region) ?? Infinity,
        };
      });
      return { Name: group.Name, limits, shares: apportion(sum(lost.map((it) => countOf(it, group))), weighted) };
    });
    const extraOf = (region: string) => divided.map(({ Name, shares }) => ({ Name, Count: shares.get(region) ?? 0 }));
    const fits = async (region: string) => {
      const { Unplaced, Problem } = await ask(region, extraOf(region));
      const unplaced = (name: string) => (Problem === "" ? (countsOf(Unplaced).get(name) ?? 0) : Infinity);
      const tooMany = divided.filter(({ Name, shares }) => unplaced(Name) > 0 && shares.get(region) !== 0);
      for (const it of tooMany) it.limits.set(region, Math.max(0, (it.shares.get(region) ?? 0) - unplaced(it.Name)));
      return tooMany.length === 0;
    };
    if ((await Promise.all(takers.map(fits))).includes(false)) continue;
    return takers.map((region) => [region, sum(extraOf(region).map(({ Count }) => Count))]);
  }
}
