// A run leaves its jobs in a cluster that it did not start, where they could answer the next run's probes. So a run lists
// its jobs in a variable of each region, and the next run stops them. Jobs that the user submitted are never stopped.
import type { JobListStub } from "@steppe/api-client";
import { type JobSpec, namespaceOf, regionsOf, until } from "@steppe/cluster";
import { callServer, readRegion, runningServers } from "@steppe/cluster/jobs";
import { messageOf } from "@steppe/model/text";
import { inContext } from "../errors.ts";
import type { RunContext } from "./context.ts";

const VARIABLE = ["steppe-chaos", "jobs"];

/** Stops the jobs that an earlier run left, except where this run submits the same job, and waits for their tasks. */
export async function stopLeftovers(context: RunContext): Promise<void> {
  const { target, plan, regions, inventory, signal, log, note } = context;
  if (plan.jobs.length === 0) return;
  for (const region of regions) {
    const [server] = runningServers(target, region);
    if (server === undefined) continue;
    for (const { ID: id, Namespace: namespace } of await findLeftovers(context, region)) {
      log(`Stopping job ${id} in ${region}, which an earlier run left`);
      const hasStopped = async (): Promise<boolean> => {
        await inventory.refresh([region]);
        return !(await inventory.running(region)).some((it) => it.job === id && it.namespace === namespace);
      };
      await inContext({}, `job ${id}, which an earlier run left in ${region}`, async () => {
        await callServer(target, server, "DELETE /v1/job/{id}", { id, namespace });
        await until("its tasks have stopped", hasStopped, { timeoutMs: plan.readyTimeoutMs, pauseMs: 200, signal });
      });
      note(
        `Job ${id} was stopped in ${region}: an earlier run left it there, and this scenario does not run it there.`,
      );
    }
  }
}

/** A job that changes after the variable was written counts as the user's own. */
export async function recordJobs(context: RunContext): Promise<void> {
  const { target, regions, note } = context;
  const record = async (region: string): Promise<void> => {
    const [[server], jobs] = [runningServers(target, region), jobsIn(context, region)];
    if (server === undefined || jobs.length === 0) return;
    const Items = Object.fromEntries(jobs.map((job) => [`${namespaceOf(job)}/${job.ID}`, "submitted"]));
    await callServer(target, server, "PUT /v1/var/{id}", { id: VARIABLE, body: { Items } }).catch((error) =>
      note(`A later run will not stop this run's jobs in ${region}: ${messageOf(error)}`),
    );
  };
  await Promise.all(regions.map(record));
}

/** Rejects if `auto_revert` has put an earlier version in place of a job that was submitted at `since`. */
export async function rejectRollbacks(context: RunContext, since: string): Promise<void> {
  for (const region of context.regions) {
    for (const job of jobsIn(context, region)) {
      const options = { id: job.ID, namespace: namespaceOf(job), query: { stale: true } };
      const all = await readRegion(context.target, region, "GET /v1/job/{id}/deployments", options).catch(
        (error) =>
          void context.note(
            `Job ${job.ID} may have been rolled back in ${region}, whose deployments could not be read: ${messageOf(error)}`,
          ),
      );
      const failed = all?.find(
        (it) => Number(it.CreateTime) / 1e6 >= Date.parse(since) && it.StatusDescription.includes("- rolling back"),
      );
      if (failed === undefined) continue;
      throw new Error(`job ${job.ID} in ${region} is not the version under test: ${failed.StatusDescription}`);
    }
  }
}

async function findLeftovers(context: RunContext, region: string): Promise<JobListStub[]> {
  const { target } = context;
  const stale = { stale: true };
  const record = await readRegion(target, region, "GET /v1/var/{id}", { id: VARIABLE, query: stale }).catch(() => null);
  if (record === null) return [];
  const own = jobsIn(context, region);
  return (await readRegion(target, region, "GET /v1/jobs", { namespace: "*", query: stale })).filter(
    ({ ID, Namespace, Stop, JobModifyIndex }) =>
      !Stop &&
      Object.hasOwn(record.Items ?? {}, `${Namespace}/${ID}`) &&
      JobModifyIndex < record.ModifyIndex &&
      !own.some((job) => job.ID === ID && namespaceOf(job) === Namespace),
  );
}

export function jobsIn({ plan, regions }: RunContext, region: string): JobSpec[] {
  return plan.jobs.filter((job) => regionsOf(job, regions).includes(region));
}
