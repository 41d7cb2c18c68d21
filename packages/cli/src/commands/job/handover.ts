import {
  diagnose,
  type Job,
  type JobRegions,
  readJobState,
  type SingletonStatus,
  watchRegions,
} from "@steppe/api-client";
import { MILLISECOND, SECOND } from "@steppe/model/time";
import { type Api, apiCommand } from "../../api/connection.ts";
import { findJob } from "../../api/find.ts";
import { regionsOfJob } from "../../api/job-regions.ts";
import { head, line } from "../../api/monitor.ts";
import { NotFoundError } from "../../api/not-found.ts";
import { leasePatienceMs } from "../../api/singleton.ts";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { print } from "../../output/print.ts";
import { holderLine, leaseLine } from "../../output/singleton.ts";
import { formatSpan } from "../../output/time.ts";

/** A lease changes hands by timers, which wake no blocking query. */
const RECHECK_MS = 200;
const DEADLINE_DEFAULT = 600 * SECOND;

export const handover = apiCommand({
  usage: "job handover [options] JOB",
  description: `Moves a singleton to another region: stops its tasks, releases its lease, and waits until the successor's
  tasks run. The handover goes on even if this command is interrupted.

  Exit codes: 0 the successor runs the job; 1 the handover was rejected, or the job does not run where it should.`,
  flags: {
    to: flag.text("REGION", "The successor. Default: the next of the job's regions that can run it."),
    detach: flag.switch("Exit as soon as the handover has begun."),
  },
  async run({ api, flags, names: [name, extra] }) {
    if (name === undefined || extra !== undefined) throw new UsageError("exactly one JOB is required");
    if (flags.to === "") throw new UsageError("-to requires the name of a region");
    const { ID: id, Namespace, Singleton: before } = await findSingleton(api, name);
    if (!before) throw new Error(`job "${id}" is not a singleton`);
    // Explain the problem here, because the request would fail with just "No path to region".
    if (before.Status === "unreachable")
      throw new Error(
        `cannot hand the job over: its holder, region "${before.Holder}", is unreachable (${before.Reason})`,
      );
    const target = api.with({ namespace: Namespace, ...(api.connection.region === "*" && { region: "" }) });
    await target.call("PUT /v1/job/{id}/handover", { id, body: { To: flags.to } });
    const begun = `Handing over job "${id}" from region "${before.Holder}"${flags.to ? ` to "${flags.to}"` : ""}`;
    if (flags.detach) {
      print(begun);
      return 0;
    }
    head(begun);
    const job = await target.call("GET /v1/job/{id}", { id, region: before.Holder, stale: true });
    const lease = await untilMoved(target, job, before);
    if (flags.to ? lease.Holder === flags.to : lease.Holder !== before.Holder) return 0;
    const instead = flags.to ? `, not "${flags.to}"` : " again";
    throw new Error(`region "${lease.Holder}" got the lease${instead}: ${lease.Reason}`);
  },
});

/** Waits until a later lease is held, and the job runs in its region. A move starts no deployment that could tell. */
async function untilMoved(api: Api, job: Job, before: SingletonStatus): Promise<SingletonStatus> {
  const groups = job.TaskGroups ?? [];
  const deadlineMs =
    Math.max(...groups.map(({ Update }) => Update?.ProgressDeadline || DEADLINE_DEFAULT)) / MILLISECOND;
  let [since, shown] = [performance.now(), ""];
  let held: SingletonStatus | undefined;
  let failedBefore: readonly string[] | undefined;
  const failure = (why: string): Error =>
    new Error(`job "${job.ID}" is not running in region "${held?.Holder}": ${why}`);
  for (const statuses = watchRegions(api, job.ID, RECHECK_MS); ; ) {
    const { Status, Singleton: lease, Regions } = (await statuses.next()).value;
    if (Status === "stopped" || !lease) throw new Error(`job "${job.ID}" was stopped`);
    if (leaseLine(lease) !== shown) line(leaseLine(lease));
    shown = leaseLine(lease);
    const isHeld = lease.Status === "held" && lease.Epoch !== before.Epoch;
    if (held && (!isHeld || lease.Epoch !== held.Epoch)) throw failure(shown);
    // The holder's tasks may take as long to stop as their job allows.
    if (lease.Status === "stopping" || (isHeld && !held)) since = performance.now();
    if (!isHeld) {
      if (performance.now() - since < leasePatienceMs(job)) continue;
      const waited = formatSpan(leasePatienceMs(job) / 1000);
      throw new Error(`stopped waiting for job "${job.ID}" after ${waited}; the regions keep trying. ${shown}`);
    }
    held = lease;
    const { Running = 0, Wanted = 0, Blocked } = Regions?.find(({ Region }) => Region === lease.Holder) ?? {};
    const isEmpty = job.Periodic || groups.every(({ Count }) => Count === 0);
    if (isEmpty || (Wanted > 0 && Running >= Wanted)) {
      head(holderLine(job.ID, lease, !job.Periodic));
      return lease;
    }
    const holder = api.with({ region: lease.Holder });
    const state = await readJobState(holder, job.ID);
    const failed = state.allocations.filter((it) => it.ClientStatus === "failed").map(({ ID }) => ID);
    failedBefore ??= failed;
    const isLate = performance.now() - since > deadlineMs;
    if (!Blocked && !isLate && failed.every((it) => failedBefore?.includes(it))) continue;
    const reasons = (await diagnose(holder, state)).map(({ text }) => text).join("; ");
    throw failure(
      reasons || (isLate ? `its progress deadline of ${formatSpan(deadlineMs / 1000)} has passed` : "it cannot start"),
    );
  }
}

/**
 * Falls back to `name` as the exact ID. A region that only votes on the singleton's lease does not store the job, and
 * so cannot resolve a prefix.
 */
async function findSingleton(api: Api, name: string): Promise<Pick<JobRegions, "ID" | "Namespace" | "Singleton">> {
  try {
    const { ID, Namespace } = await findJob(api, name);
    return (await regionsOfJob(api.with({ namespace: Namespace }), ID)) ?? { ID, Namespace, Singleton: null };
  } catch (error) {
    const view = error instanceof NotFoundError ? await regionsOfJob(api, name) : undefined;
    if (view === undefined) throw error;
    return view;
  }
}
