// Prints the progress of a job change as it happens: the evaluation, its allocations, and the deployment.
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Change,
  type Deployment,
  diagnoseDeployment,
  type Evaluation,
  follow,
  hasEnded,
  type JobEvaluateRequest,
  type JobRegions,
  type JobScaleRequest,
  type Reason,
  schedulingWarning,
} from "@steppe/api-client";
import { deployedGroups, deploymentFacts } from "../output/deployment.ts";
import { deployVerdict, regionProgress, waitingFor } from "../output/job-regions.ts";
import { failuresByGroup } from "../output/placement.ts";
import { facts, print, shortId, styled } from "../output/print.ts";
import { printProblems, reasonLine } from "../output/reasons.ts";
import { leaseLine } from "../output/singleton.ts";
import { formatTime } from "../output/time.ts";
import type { Api } from "./connection.ts";
import { regionsOfJob } from "./job-regions.ts";

const EXPLAIN_EVERY_MS = 1_000;
const STILL_WAITING = "The change is stored, and will be scheduled when the region recovers, even if you stop waiting.";

export const head = (text: string): void => print(styled("bold", `==> ${now()}: ${text}`));
export const line = (text: string): void => print(`    ${now()}: ${text}`);
const now = (): string => formatTime(Date.now() * 1e6);

/** Resolves with the command's exit code: 2 if an allocation could not be placed, or else that of the deployment. */
export async function monitorEvaluation(api: Api, id: string, verbose = false): Promise<number> {
  const evaluation = await reportEvaluation(api, id, verbose);
  if (evaluation === undefined) return 2;
  if (!evaluation.DeploymentID) return 0;
  return await monitorDeployment(
    api,
    await api.call("GET /v1/deployment/{id}", { id: evaluation.DeploymentID }),
    verbose,
  );
}

/** Prints the evaluation and those that follow it. Resolves with the last, or undefined if an allocation was not placed. */
export async function reportEvaluation(api: Api, id: string, verbose: boolean): Promise<Evaluation | undefined> {
  const short = (of: string) => `"${shortId(of, verbose)}"`;
  head(`Monitoring evaluation ${short(id)}`);
  const evaluation = await finished(api, id);
  if (evaluation.JobID) line(`Evaluation triggered by job "${evaluation.JobID}"`);
  if (evaluation.DeploymentID) line(`Evaluation within deployment: ${short(evaluation.DeploymentID)}`);
  for (const allocation of await api.call("GET /v1/evaluation/{id}/allocations", { id })) {
    const verb = allocation.CreateIndex < evaluation.CreateIndex ? "modified" : "created";
    line(
      `Allocation ${short(allocation.ID)} ${verb}: node ${short(allocation.NodeID)}, group "${allocation.TaskGroup}"`,
    );
  }
  const failures = failuresByGroup(evaluation);
  head(
    `Evaluation ${short(id)} finished with status "${evaluation.Status}"${failures.length > 0 ? " but failed to place all allocations:" : ""}`,
  );
  for (const failure of failures) print(`    ${styled("red", failure)}`);
  if (evaluation.BlockedEval) {
    line(
      `Evaluation ${short(evaluation.BlockedEval)} is blocked until there is capacity for the remaining allocations`,
    );
  }
  // Do not wait for the blocked evaluation: capacity may never become available.
  if (failures.length > 0) return undefined;
  return evaluation.NextEval ? await reportEvaluation(api, evaluation.NextEval, verbose) : evaluation;
}

async function finished(api: Api, id: string): Promise<Evaluation> {
  const over = new AbortController();
  void explainWait(api, over.signal);
  try {
    // A watch waits for what does not exist.
    let evaluation = await api.evaluations.get.reply(id);
    while (!["complete", "failed", "canceled"].includes(evaluation.body.Status))
      evaluation = await api.evaluations.get.reply(id, { query: { index: evaluation.index, wait: "10s" } });
    return evaluation.body;
  } finally {
    over.abort();
  }
}

/** Says once why the region cannot schedule, if that becomes known before the signal aborts. */
async function explainWait(api: Api, signal: AbortSignal): Promise<void> {
  while (await sleep(EXPLAIN_EVERY_MS, true, { signal }).catch(() => false)) {
    const warning = await schedulingWarning(api);
    if (warning !== undefined && !signal.aborted) return printProblems([warning, STILL_WAITING], process.stderr);
  }
}

/** Follows a deployment until its result is known, in all regions unless `isLocal`. Resolves with the exit code. */
export async function monitorDeployment(
  api: Api,
  deployment: Deployment,
  verbose = false,
  isLocal = !deployment.IsMultiregion,
): Promise<number> {
  const { ID, Namespace: namespace, JobID: id, JobSpecModifyIndex: jobModifyIndex } = deployment;
  const target = api.with({ namespace, stale: false });
  const status = isLocal ? undefined : await regionsOfJob(target, id);
  const job = status && (await target.jobs.get(id));
  // The status of the regions says nothing about an earlier version, and a token may be valid in one region only.
  const isPast = hasEnded(deployment) && job?.JobModifyIndex !== jobModifyIndex;
  const unreadable = status?.Regions?.find(({ Contact }) => Contact === "unreadable");
  if (unreadable) line(`Cannot read region "${unreadable.Region}", so only this region's deployment is monitored`);
  head(`Monitoring deployment "${shortId(ID, verbose)}"`);
  if (!isPast) {
    const change = { id, jobModifyIndex, globalFrom: unreadable ? undefined : job?.Region };
    return await monitorChange(target, change, { verbose });
  }
  const display = new DeploymentDisplay(verbose);
  display.explain(await diagnoseDeployment(target, deployment));
  display.show(deployment, true);
  return deployment.Status === "successful" ? 0 : 1;
}

interface MonitorOptions {
  readonly verbose: boolean;
  /** The live table would erase other output. Default: true. */
  readonly hasTable?: boolean;
  readonly standstillMs?: number;
}

/** Shows the progress of a change until its result is known. `api` asks the origin. Resolves with the exit code. */
export async function monitorChange(
  api: Api,
  change: Change,
  { verbose, hasTable = true, ...pace }: MonitorOptions,
): Promise<number> {
  const display = new DeploymentDisplay(verbose);
  for (const looks = follow(api, change, pace); ; ) {
    const look = (await looks.next()).value;
    const { outcome, status, regions } = look;
    if (status?.Singleton) display.note("lease", leaseLine(status.Singleton));
    // After a later registration, the regions report on that one.
    for (const it of outcome === "superseded" ? [] : regions) {
      if (status || !hasTable) display.note(`state of ${it.region}`, regionProgress(it));
      display.explain(it.reasons, status && it.region);
      // The remedy of a region that lacks the job is for an earlier registration.
      const remedy = it.state !== "undelivered" && status?.Regions?.find(({ Region }) => Region === it.region)?.Remedy;
      display.note(`remedy of ${it.region}`, remedy ? `Region "${it.region}": ${remedy}` : "");
    }
    const deployment = (await look.stateIn(change.globalFrom ?? ""))?.deployment;
    // As in Nomad, one region's deployment is monitored to its end, which its progress deadline enforces.
    const isLeftToRun = outcome === "incomplete" && !status && deployment !== undefined && !hasEnded(deployment);
    const isOver = !isLeftToRun && !["deploying", "waiting", "promotable"].includes(outcome);
    if (deployment && !isOver) display.explainWait(deployment, status);
    if (deployment && hasTable) display.show(deployment, isOver);
    if (!isOver) continue;
    if (status || !deployment || !hasTable) head(deployVerdict(change.id, look));
    const hasNoLease = look.causes.some(({ state }) => state === "no-lease");
    return outcome === "successful" ? 0 : outcome === "incomplete" && !hasNoLease ? 2 : 1;
  }
}

/** Lines of progress above a deployment's table. On a terminal the table is live; otherwise only the last is printed. */
class DeploymentDisplay {
  readonly #verbose: boolean;
  readonly #notes: Map<string, string> = new Map();
  #table = "";
  #waitedFor = "";

  constructor(verbose: boolean) {
    this.#verbose = verbose;
  }

  /** Prints a line, unless it is empty or the last one on that subject. */
  note(subject: string, text: string): void {
    if (this.#notes.get(subject) === text) return;
    this.#notes.set(subject, text);
    if (text === "") return;
    this.#erase();
    line(text);
  }

  /** A wait for a worker counts its seconds, so only its first text is printed. */
  explain(reasons: readonly Reason[], Region?: string): void {
    for (const it of reasons) {
      const subject = JSON.stringify([Region, it.kind, it.group, it.task]);
      if (it.kind !== "unscheduled" || !this.#notes.has(subject)) this.note(subject, reasonLine({ ...it, Region }));
    }
  }

  explainWait({ ID, IsMultiregion, Status, StatusDescription }: Deployment, job: JobRegions | undefined): void {
    if (!IsMultiregion || !["pending", "blocked"].includes(Status) || StatusDescription === this.#waitedFor) return;
    this.#waitedFor = StatusDescription;
    this.note("wait", `${waitingFor(job, ID)}: ${StatusDescription}`);
  }

  show(deployment: Deployment, isLast: boolean): void {
    if (!process.stdout.isTTY && !isLast) return;
    const about = facts(deploymentFacts(deployment, this.#verbose));
    this.#erase();
    this.#table = `\n${indented(`${about}\n\n${styled("bold", "Deployed")}\n${deployedGroups(deployment)}`)}\n`;
    print(this.#table);
  }

  #erase(): void {
    if (this.#table !== "") process.stdout.write(`\x1b[${this.#table.split("\n").length}A\x1b[J`);
    this.#table = "";
  }
}

/** Prints to standard error, because scripts read the evaluation's ID from standard output. */
export function printWarnings(warnings: string | undefined): void {
  if (warnings) process.stderr.write(`Job Warnings:\n${warnings}\n\n`);
}

function indented(text: string): string {
  return text.replace(/^(?=.)/gm, "    ");
}

/** Requests a change of a job, and monitors the resulting evaluation unless `detach` is set. */
export async function changeJob(
  api: Api,
  id: string,
  change: "evaluate" | "periodic/force" | "scale",
  body: JobEvaluateRequest | JobScaleRequest | undefined,
  { detach, verbose = false }: { readonly detach: boolean; readonly verbose?: boolean },
): Promise<number> {
  const reply = await api.call(`PUT /v1/job/{id}/${change}`, { id, body });
  const { EvalID } = reply;
  if ("Warnings" in reply) printWarnings(reply.Warnings);
  if (EvalID !== "" && !detach) return await monitorEvaluation(api, EvalID, verbose);
  print(EvalID === "" ? `Job "${id}" updated` : `Evaluation ID: ${EvalID}`);
  return 0;
}
