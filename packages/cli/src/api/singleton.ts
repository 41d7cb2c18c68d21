// Waits until a singleton runs. A singleton is a job that runs only in the region that holds its lease, the holder.
// Monitoring the write's evaluation is not enough, because the holder may be another region.
import { setTimeout as sleep } from "node:timers/promises";
import {
  type AllocListStub,
  ApiError,
  allocationReasons,
  type Evaluation,
  type Job,
  type JobRegions,
  type SingletonStatus,
} from "@steppe/api-client";
import { commandText } from "@steppe/model/text";
import { MILLISECOND, parseDuration, SECOND } from "@steppe/model/time";
import { shortId } from "../output/print.ts";
import { leaseSummary } from "../output/singleton.ts";
import { formatSpan } from "../output/time.ts";
import type { Api } from "./connection.ts";
import { finished, head, line, monitorEvaluation } from "./monitor.ts";

const POLL_MS = 200;
/**
 * How many lease periods to wait for a new holder. The old lease must expire first. The new lease needs the votes of a
 * majority of regions, and a region that has lost its data may have to wait again before its vote counts.
 */
const PATIENCE_LEASES = 3;
const DEADLINE_DEFAULT = 600 * SECOND;

type Named = Pick<Job, "ID"> & Partial<Pick<Job, "Meta">>;

export function isSingleton({ Meta }: Named): boolean {
  return Meta?.steppe_singleton === "true";
}

/**
 * Monitors a newly registered singleton. Resolves with the exit code for the evaluation and deployment in the region
 * that holds the lease.
 */
export async function monitorRegistration(api: Api, job: Named, verbose: boolean): Promise<number> {
  head(`Monitoring the lease of singleton "${job.ID}"`);
  const lease = await untilHeld(api, job, awaitedRegistration);
  const holder = api.with({ region: lease.Holder });
  const latest = await evaluationOfTurn(holder, job.ID);
  const code = latest === undefined ? 0 : await monitorEvaluation(holder, latest.ID, verbose);
  // Also wait for health: the deployment may have ended, with nothing to place, before the region got the lease.
  if (code === 0) await untilUp(api, job.ID, lease, "Healthy");
  return code;
}

/** Waits while the deployment is pending and places nothing, then returns the evaluation that places the job. */
async function evaluationOfTurn(holder: Api, jobId: string): Promise<Evaluation | undefined> {
  const latest = await latestEvaluation(holder, jobId);
  const id = latest && (await finished(holder, latest.ID)).DeploymentID;
  if (!id) return latest;
  const show = progress();
  for await (const { Status, StatusDescription } of holder.watch("GET /v1/deployment/{id}", { id })) {
    // Keep the evaluation from before the wait: later evaluations may belong to another job version.
    if (Status === "failed" || Status === "cancelled") return latest;
    if (Status !== "pending") break;
    show(StatusDescription);
  }
  return await latestEvaluation(holder, jobId);
}

/**
 * Skips blocked evaluations, which stay open. A placement failure is reported by the evaluation that created the
 * blocked evaluation.
 */
async function latestEvaluation(holder: Api, id: string): Promise<Evaluation | undefined> {
  const evaluations = await holder.call("GET /v1/job/{id}/evaluations", { id });
  return evaluations.filter((it) => it.Status !== "blocked").sort((a, b) => b.CreateIndex - a.CreateIndex)[0];
}

function awaitedRegistration({ Singleton, Regions }: JobRegions): string | undefined {
  const holder = Regions?.find(({ Region }) => Region === Singleton?.Holder);
  const write = holder?.Undelivered?.find(({ Kind }) => Kind === "registration");
  if (write?.Status === "refused") throw new Error(`the holder, ${write.To}, refused the job: ${write.Reason}`);
  return write && `The holder, ${write.To}, has not received this registration yet`;
}

/** Resolves once a region holds the lease, and `awaited` names nothing else to wait for. */
export async function untilHeld(
  api: Api,
  job: Named,
  awaited: (view: JobRegions) => string | undefined,
): Promise<SingletonStatus> {
  const patienceMs = (PATIENCE_LEASES * (parseDuration(job.Meta?.steppe_failover_after ?? "30s") ?? 0)) / MILLISECOND;
  const show = progress();
  for (let since = performance.now(); ; await sleep(POLL_MS)) {
    const view = await viewOf(api, job.ID);
    const lease = typeof view === "string" ? undefined : view.Singleton;
    const obstacle = typeof view === "string" ? view : lease?.Status === "held" ? awaited(view) : describe(lease);
    if (lease && obstacle === undefined) {
      show(describe(lease));
      return lease;
    }
    if (obstacle) show(obstacle);
    // Restart the timeout while the lease holder's tasks are stopping, which can take as long as their job allows.
    if (lease?.Status === "stopping") since = performance.now();
    if (performance.now() - since > patienceMs) {
      const waited = formatSpan(patienceMs / 1000);
      throw new Error(`stopped waiting for job "${job.ID}" after ${waited}; the regions keep trying. ${obstacle}`);
    }
  }
}

/**
 * Waits until all of the job's allocations in the lease holder's region reach `goal`. Rejects if they cannot, or if
 * that region loses the lease.
 */
export async function untilUp(
  api: Api,
  id: string,
  { Holder, Epoch }: SingletonStatus,
  goal: "Running" | "Healthy",
): Promise<void> {
  const holder = api.with({ region: Holder });
  const { Periodic, TaskGroups } = await holder.call("GET /v1/job/{id}", { id });
  if (Periodic) return head(`Region "${Holder}" launches job "${id}", with epoch ${Epoch}`);
  const groups = TaskGroups ?? [];
  const count = groups.reduce((sum, { Count }) => sum + (Count ?? 1), 0);
  // A singleton that moves to another region starts no deployment, so the CLI enforces the job's progress deadline.
  const deadlineMs =
    Math.max(...groups.map(({ Update }) => Update?.ProgressDeadline || DEADLINE_DEFAULT)) / MILLISECOND;
  const failure = (why: string) => new Error(`job "${id}" is not ${goal.toLowerCase()} in region "${Holder}": ${why}`);
  const show = progress();
  let known: readonly string[] | undefined;
  for (const began = performance.now(); performance.now() - began < deadlineMs; await sleep(POLL_MS)) {
    const view = await viewOf(api, id);
    if (typeof view === "string") throw new Error(view);
    if (view.Singleton?.Epoch !== Epoch || view.Singleton.Status !== "held") throw failure(describe(view.Singleton));
    const region = view.Regions?.find(({ Region }) => Region === Holder);
    if ((region?.[goal] ?? 0) >= count) return head(`Region "${Holder}" runs job "${id}", with epoch ${Epoch}`);
    const scope = { region: Holder, namespace: view.Namespace };
    if (region?.Blocked) throw failure(`it cannot be placed; see: ${commandText("job status", scope, id)}`);
    const allocations = await holder.call("GET /v1/job/{id}/allocations", { id });
    const failed = allocations.filter((it) => it.ClientStatus === "failed");
    known ??= failed.map(({ ID }) => ID);
    const fresh = failed.find(({ ID }) => !known?.includes(ID));
    if (fresh) throw failure(stateOf(fresh));
    const pending = allocations.find((it) => it.ClientStatus === "pending" && it.DesiredStatus === "run");
    if (pending) show(stateOf(pending));
  }
  throw failure(`its progress deadline of ${formatSpan(deadlineMs / 1000)} has passed`);
}

/**
 * The job's status in all regions, or a message if it is temporarily unavailable. Queries the agent's own region, which
 * works even if the region that the command names is lost.
 */
async function viewOf(api: Api, id: string): Promise<JobRegions | string> {
  const view = await api.call("GET /v1/job/{id}/regions", { id, region: "" }).catch((error: unknown) => {
    if (error instanceof ApiError && error.status >= 500) return `Cannot read the status: ${error.message}`;
    throw error;
  });
  if (typeof view !== "string" && view.Status === "stopped") throw new Error(`job "${id}" was stopped`);
  return view;
}

function describe(lease: SingletonStatus | null | undefined): string {
  if (!lease) return "No region reports a lease";
  return `Lease: ${leaseSummary(lease)}${lease.Reason && ` (${lease.Reason})`}`;
}

function stateOf(allocation: AllocListStub): string {
  const reasons = allocationReasons(allocation).map(({ text }) => text);
  return `Allocation "${shortId(allocation.ID)}" is ${allocation.ClientStatus}${reasons.length > 0 ? `: ${reasons.join("; ")}` : ""}`;
}

/** Prints a line unless it is the same as the last. */
function progress(): (text: string) => void {
  let shown = "";
  return (text) => {
    if (text !== shown) line(text);
    shown = text;
  };
}
