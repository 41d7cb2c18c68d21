// Submits the scenario's jobs, and finds out why one is not up yet.
import { type JobSpec, regionsOf } from "@steppe/cluster";
import {
  createNamespace,
  isActive,
  isRestarting,
  isStuck,
  type RegionalJob,
  readRegionalJob,
  reasonsOf,
  registerJob,
  runningServers,
  runsAllocations,
  tally,
  unregistered,
  validateJob,
  wantedCount,
} from "@steppe/cluster/jobs";
import { messageOf } from "@steppe/model/text";
import { inContext } from "../errors.ts";
import type { ChaosTarget } from "../target/target.ts";
import type { Problem, RunContext } from "./context.ts";
import { stopLeftovers } from "./leftovers.ts";
import { isRestartingOnRequest } from "./pending-restarts.ts";

/** Changes nothing unless all jobs are valid. */
export async function submitJobs(context: RunContext): Promise<void> {
  const forEachJob = async (stage: typeof register): Promise<void> => {
    for (const job of context.plan.jobs) {
      context.signal.throwIfAborted();
      await inContext({}, `job ${job.ID}`, () => stage(context, job, regionsOf(job, context.regions)));
    }
  };
  await forEachJob(validateJob);
  await stopLeftovers(context);
  await forEachJob(createNamespace);
  await forEachJob(register);
}

async function register(context: RunContext, job: JobSpec, regions: readonly string[]): Promise<void> {
  const { warnings } = await registerJob(context, job, regions);
  if (warnings) context.note(`Job ${job.ID}: ${warnings.replace(/\s+/g, " ").trim()}`);
}

/**
 * Undefined when all of the job's allocations in that region are running, with their services registered. After faults,
 * the servers' list may be out of date: pass the IDs that really run as `live`. They count whatever their job version.
 */
export async function jobProblem(
  target: ChaosTarget,
  job: JobSpec,
  region: string,
  live?: ReadonlySet<string>,
): Promise<Problem | undefined> {
  const found = await readRegionalJob(target, job, region)
    .then((regional) => inspect(regional, live))
    .catch(
      (error): Problem => ({
        severity: runningServers(target, region).length > 0 ? "pending" : "minor",
        text: messageOf(error),
      }),
    );
  return found && { ...found, job, region, text: `job ${job.ID} in ${region}: ${found.text}` };
}

/** Like `jobProblem`, with the tasks that really run. */
export async function liveJobProblem(
  { target, inventory }: RunContext,
  job: JobSpec,
  region: string,
): Promise<Problem | undefined> {
  await inventory.refresh([region]);
  return await jobProblem(target, job, region, new Set((await inventory.running(region)).map(({ id }) => id)));
}

async function inspect(regional: RegionalJob, live: ReadonlySet<string> | undefined): Promise<Problem | undefined> {
  const { job, allocations, read } = regional;
  if (!runsAllocations(job)) return undefined;
  const counted = allocations.filter((it) => live || it.JobVersion === job.Version);
  const { current, up, pending, failed } = tally(job, counted, (it) =>
    live
      ? it.ClientStatus === "running" && live.has(it.ID) && !isRestarting(it)
      : // `PendingRestarts` waits for such a task, but not for ever.
        it.ClientStatus === "running" || isRestartingOnRequest(it),
  );
  const wanted = wantedCount(job, live ? current : [...up, ...pending]);
  if (up.length >= wanted) {
    const text = unregistered(job, up.filter(isActive), await read("GET /v1/job/{id}/services"));
    return text === undefined ? undefined : { severity: "minor", text };
  }
  const reasons = await reasonsOf(regional);
  const isUnplaced = reasons.some(({ kind }) => kind === "unplaced");
  const text = [`${up.length} of ${wanted} allocations are running`, ...reasons.map((it) => it.text)].join("\n    ");
  if (!isStuck(pending, failed, isUnplaced)) return { severity: "pending", text };
  return { severity: up.length === 0 ? "fatal" : "minor", text };
}
