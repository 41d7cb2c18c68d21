// `job plan` for a job with failover: the loss of each region is tried on the schedulers of the others.
import { countIn, quote, regionsOf, SteppeError } from "@steppe/model";
import { type GroupCount, type Job, JobRoomResponse } from "@steppe/proto";
import { countsOf, weightOf } from "../regional-jobs/counts.ts";
import { apportion } from "./apportion.ts";

/** A dry run in one region, with so many instances beyond its own. */
export type AskRoom = (region: string, extra: GroupCount[]) => Promise<JobRoomResponse>;

/** The same, with a failure as part of the answer. */
type Ask = (...args: Parameters<AskRoom>) => Promise<JobRoomResponse & { readonly Refusal: string }>;

export interface FailoverPlan {
  /** One line for the loss of each region. */
  readonly Failover: string[];
  readonly Warnings: string[];
}

/** `job` is as it was submitted. */
export async function planFailover(job: Job, askRegion: AskRoom): Promise<FailoverPlan> {
  const ask: Ask = async (region, extra) => {
    try {
      return { ...(await askRegion(region, extra)), Refusal: "" };
    } catch (error) {
      if (!(error instanceof SteppeError)) throw error;
      const Refusal = error.code === "internal" ? "it may run an older version" : error.message;
      return { ...JobRoomResponse.create(), Refusal };
    }
  };
  const regions = await Promise.all(regionsOf(job).map(async (name) => ({ name, ...(await ask(name, [])) })));
  const variables = [...new Set(regions.flatMap(({ Variables }) => Variables))];
  const Warnings = regions.flatMap(({ name, Refusal, Variables, Differences }) => {
    if (Refusal !== "") return `region ${quote(name)} cannot take over: ${Refusal}`;
    const lacking = variables.filter((path) => !Variables.includes(path));
    return [
      ...lacking.map((path) => `region ${quote(name)} lacks the variable ${quote(path)}`),
      ...Differences.map((it) => `region ${quote(name)}: the job ${it}`),
    ];
  });
  const able = regions.filter(({ Refusal }) => Refusal === "").map(({ name }) => name);
  const Failover: string[] = [];
  for (const lost of regionsOf(job)) {
    const count = job.TaskGroups.reduce((sum, group) => sum + countIn(job, lost, group), 0);
    if (count === 0) continue;
    const taken = await tryLoss(
      job,
      lost,
      able.filter((name) => name !== lost),
      ask,
    );
    const short = taken.reduce((left, [, share]) => left - share, count);
    const outcome = taken.flatMap(([name, share]) => (share === 0 ? [] : `${name} takes ${share}`));
    if (short > 0) outcome.push(`no region has capacity for ${short} of its ${count} allocations`);
    const line = `if ${lost} is lost, ${outcome.join(", ")}`;
    Failover.push(line);
    if (short > 0) Warnings.push(line);
  }
  return { Failover, Warnings };
}

/** How many instances each taker would place. As in a real failover, what does not fit in one goes to the others. */
async function tryLoss(job: Job, lost: string, takers: readonly string[], ask: Ask): Promise<[string, number][]> {
  const groups = job.TaskGroups.map((group) => ({ group, limits: new Map<string, number>() }));
  // Each round lowers a limit, or is the last.
  for (;;) {
    const divided = groups.map(({ group, limits }) => {
      const weighted = takers.map((region) => {
        return {
          region,
          weight: weightOf(job, region, countIn(job, region, group)),
          limit: limits.get(region) ?? Infinity,
        };
      });
      return { Name: group.Name, limits, shares: apportion(countIn(job, lost, group), weighted) };
    });
    const extraOf = (region: string) => divided.map(({ Name, shares }) => ({ Name, Count: shares.get(region) ?? 0 }));
    const fits = async (region: string) => {
      const { Unplaced, Refusal } = await ask(region, extraOf(region));
      const unplaced = (name: string) => (Refusal === "" ? (countsOf(Unplaced).get(name) ?? 0) : Infinity);
      const tooMany = divided.filter(({ Name, shares }) => unplaced(Name) > 0 && shares.get(region) !== 0);
      for (const it of tooMany) it.limits.set(region, Math.max(0, (it.shares.get(region) ?? 0) - unplaced(it.Name)));
      return tooMany.length === 0;
    };
    if ((await Promise.all(takers.map(fits))).includes(false)) continue;
    return takers.map((region) => [region, extraOf(region).reduce((sum, { Count }) => sum + Count, 0)]);
  }
}
