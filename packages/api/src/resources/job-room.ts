import {
  type AskRoom,
  countsOf,
  type FailoverPlan,
  failoverLacks,
  failoverWarnings,
  localDifferences,
  planFailover,
  planSingleton,
} from "@steppe/federation";
import { type Call, failoverPolicyOf, SteppeError, singletonPolicyOf } from "@steppe/model";
import { type Job, QueryOptions, StatusRequest } from "@steppe/proto";
import { inSlices } from "@steppe/server";
import { may } from "../access/rules.ts";
import type { WriteCall } from "../calls.ts";
import { admitJob } from "../jobs/admit.ts";
import { planJob } from "../jobs/plan-job.ts";
import type { Methods } from "../method.ts";
import type { Submission } from "../multiregion/submission.ts";
import type { Region } from "../region.ts";
import { briefly } from "../variables/ask.ts";
import { variablesOf } from "../variables/of-job.ts";

export const jobRoom = {
  room: {
    kind: "read",
    summary: "Check, for another region's plan, whether this region has capacity for extra allocations of a job",
    access: (access, request, view) =>
      may("submit-job", request.SkipPlan ? "register-job" : "plan-job")(access, request, view),
    merged: false,
    fromReplica: false,
    http: false,
    async handle(
      { Job: given, Extra, SkipPlan },
      call,
      { config, view, clock, random, reader, globalWrites, jobLimits },
    ) {
      if (given === undefined) throw new SteppeError("invalid", "Job must be specified");
      const job = globalWrites.here({ ...given, Namespace: call.namespace });
      await call.catchUp();
      if (!SkipPlan && view.regions.get(config.region)?.Draining) throw new SteppeError("refused", "it is draining");
      await inSlices(admitJob(job, undefined, view, jobLimits), clock);
      const Used = { Variables: variablesOf(job, call) };
      if (SkipPlan) return { Used, Unplaced: [], Differences: [] };
      const extra = countsOf(Extra);
      for (const group of job.TaskGroups) {
        group.Count = (group.Count ?? 1) + Math.min(Math.max(extra.get(group.Name) ?? 0, 0), EXTRA_MAX);
        // Plan without a rolling update, because only the final capacity matters.
        group.Update = undefined;
      }
      const { response } = await reader.readLong(call, () => {
        const undisturbed = { ...view, failovers: new Map() };
        return planJob(job, { view: undisturbed, random, now: clock.wallNs() });
      });
      const stored = view.jobs.get(job.Namespace, job.ID);
      return {
        Unplaced: Object.entries(response.FailedTGAllocs).map(([Name, it]) => ({
          Name,
          Count: it.CoalescedFailures + 1,
        })),
        Used,
        Differences: stored === undefined ? [] : localDifferences(view, stored),
      };
    },
  },
} satisfies Partial<Methods<"jobs">>;

/** The most extra allocations per group that are planned, to bound the work of one dry run. */
const EXTRA_MAX = 100_000;

/** A registration's warnings about regions that cannot take part in the job's failover. */
export async function participationWarnings(job: Job, call: Call, { view, serverCalls }: Region): Promise<string[]> {
  if (failoverPolicyOf(job) === undefined) return [];
  const { Members } = await serverCalls.members(StatusRequest.create(), call);
  return failoverWarnings(job, view, Members);
}

/**
 * Warns about what the job's regions lack, such as variables, to run it after a failover. Does not wait for unreachable
 * regions.
 */
export async function lackWarnings(job: Job, call: WriteCall, here: Region): Promise<string[]> {
  if (failoverPolicyOf(job) === undefined && singletonPolicyOf(job) === undefined) return [];
  return await failoverLacks(job, async (region) => {
    if (here.isUnreachable(region)) throw new SteppeError("no-path-to-region", "No path to region");
    const request = { Query: queryFor(region, job, call), Job: job, Extra: [], SkipPlan: true };
    return await briefly(here, region, (brief) => here.allRegions.services.jobs.room(request, brief));
  });
}

/** The failover part of a job plan: a dry run of whether the job's regions could take over from each other. */
export async function failoverPlan(submission: Submission, call: WriteCall, here: Region): Promise<FailoverPlan> {
  const { Job: job } = submission;
  // Short enough that a forwarded plan request can report an unresponsive region before the request itself times out.
  const brief = { signal: call.signal, timeoutMs: 3_000 };
  const ask: AskRoom = (region, Extra) =>
    here.allRegions.services.jobs.room({ Query: queryFor(region, job, call), Job: job, Extra, SkipPlan: false }, brief);
  if (singletonPolicyOf(job) !== undefined) return await planSingleton(job, ask);
  if (failoverPolicyOf(job) === undefined) return { Failover: [], Warnings: [] };
  const known = here.regions.known();
  const voters = { known, unreachable: known.filter((name) => here.isUnreachable(name)) };
  const { Failover, Warnings } = await planFailover(submission, voters, ask);
  return { Failover, Warnings: [...(await participationWarnings(job, call, here)), ...Warnings] };
}

/** Options for querying a region with the caller's token. */
function queryFor(region: string, { Namespace }: Job, call: WriteCall): QueryOptions {
  return QueryOptions.create({ Region: region, Namespace, AuthToken: call.options?.AuthToken ?? "" });
}
