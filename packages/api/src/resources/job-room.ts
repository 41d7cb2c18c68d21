import { variableName } from "@steppe/access";
import { countsOf, type FailoverPlan, failoverWarnings, localDifferences, planFailover } from "@steppe/federation";
import { type Call, failoverPolicyOf, SteppeError } from "@steppe/model";
import { type Job, QueryOptions, StatusRequest } from "@steppe/proto";
import { inSlices } from "@steppe/server";
import { may } from "../access/rules.ts";
import type { ReadCall, WriteCall } from "../calls.ts";
import { admitJob } from "../jobs/admit.ts";
import { planJob } from "../jobs/plan-job.ts";
import type { Methods } from "../method.ts";
import type { Submission } from "../multiregion/submission.ts";
import type { Region } from "../region.ts";

/** Variables that a template names literally. Others are found only below the job's own path. */
const NAMED_VARIABLE = /\bnomadVar\s+"([^"@]+)"/g;

export const jobRoom = {
  room: {
    kind: "read",
    summary: "Check, for another region's plan, whether this region has capacity for extra allocations of a job",
    access: may("submit-job", "plan-job"),
    merged: false,
    fromReplica: false,
    http: false,
    async handle({ Job: given, Extra }, call, { config, view, clock, random, reader, globalWrites, jobLimits }) {
      if (given === undefined) throw new SteppeError("invalid", "Job must be specified");
      const job = globalWrites.here({ ...given, Namespace: call.namespace });
      await call.catchUp();
      if (view.regions.get(config.region)?.Draining) throw new SteppeError("refused", "it is draining");
      await inSlices(admitJob(job, undefined, view, jobLimits), clock);
      const extra = countsOf(Extra);
      for (const group of job.TaskGroups) {
        group.Count = (group.Count ?? 1) + Math.min(Math.max(extra.get(group.Name) ?? 0, 0), EXTRA_MAX);
        // All at once: the question is whether it fits in the end.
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
        Variables: variablesOf(job, call),
        Differences: stored === undefined ? [] : localDifferences(view, stored),
      };
    },
  },
} satisfies Partial<Methods<"jobs">>;

/** Bounds the work of one dry run. */
const EXTRA_MAX = 100_000;

/** Those here that the job may use, as far as the caller may list them. */
function variablesOf({ Namespace, ID, TaskGroups }: Job, call: ReadCall): string[] {
  const templates = TaskGroups.flatMap(({ Tasks }) => Tasks.flatMap(({ Templates }) => Templates));
  const named = templates.flatMap((it) =>
    [...(it.EmbeddedTmpl ?? "").matchAll(NAMED_VARIABLE)].map(([, path]) => path),
  );
  return [...call.view.variables.byKey.values()]
    .flatMap((it) => (it.Namespace === Namespace ? it.Path : []))
    .filter((path) => named.includes(path) || `${path}/`.startsWith(`nomad/jobs/${ID}/`))
    .filter((path) => call.allows("variables", variableName(Namespace, path), "list", "read"));
}

/** What a registration of the job says about its failover. */
export async function participationWarnings(job: Job, call: Call, { view, serverCalls }: Region): Promise<string[]> {
  if (failoverPolicyOf(job) === undefined) return [];
  const { Members } = await serverCalls.members(StatusRequest.create(), call);
  return failoverWarnings(job, view, Members);
}

/** What a plan says. Each region is asked with the caller's token. */
export async function failoverPlan(submission: Submission, call: WriteCall, here: Region): Promise<FailoverPlan> {
  const { Job: job } = submission;
  if (failoverPolicyOf(job) === undefined) return { Failover: [], Warnings: [] };
  // Short enough for a plan that was forwarded to name a silent region in time.
  const brief = { signal: call.signal, timeoutMs: 3_000 };
  const known = here.regions.known();
  const voters = { known, unreachable: known.filter((name) => here.isUnreachable(name)) };
  const { Failover, Warnings } = await planFailover(submission, voters, (region, Extra) => {
    const Query = QueryOptions.create({
      Region: region,
      Namespace: job.Namespace,
      AuthToken: call.options?.AuthToken ?? "",
    });
    return here.allRegions.services.jobs.room({ Query, Job: job, Extra }, brief);
  });
  return { Failover, Warnings: [...(await participationWarnings(job, call, here)), ...Warnings] };
}
