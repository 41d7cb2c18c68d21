// Prints the progress of a job change as it happens: the evaluation, its allocations, and the deployment.
import { setTimeout as sleep } from "node:timers/promises";
import type { Evaluation } from "@steppe/api-client";
import { deployedGroups, deploymentFacts } from "../output/deployment.ts";
import { waitingFor } from "../output/job-regions.ts";
import { failuresByGroup } from "../output/placement.ts";
import { facts, print, shortId, styled } from "../output/print.ts";
import { printProblems } from "../output/reasons.ts";
import { formatTime } from "../output/time.ts";
import type { Api } from "./connection.ts";
import { regionsOfJob } from "./job-regions.ts";
import { schedulingWarning } from "./region-hints.ts";

const EXPLAIN_EVERY_MS = 1_000;
const STILL_WAITING = "The change is stored, and will be scheduled when the region recovers, even if you stop waiting.";

export const head = (text: string): void => print(styled("bold", `==> ${now()}: ${text}`));
export const line = (text: string): void => print(`    ${now()}: ${text}`);
const now = (): string => formatTime(Date.now() * 1e6);

/** Resolves with the command's exit code: 2 if an allocation could not be placed, 1 if the deployment failed. */
export async function monitorEvaluation(api: Api, id: string, verbose = false): Promise<number> {
  const short = (of: string) => `"${shortId(of, verbose)}"`;
  head(`Monitoring evaluation ${short(id)}`);
  const evaluation = await finished(api, id);
  if (evaluation.JobID !== "") line(`Evaluation triggered by job "${evaluation.JobID}"`);
  if (evaluation.DeploymentID !== "") line(`Evaluation within deployment: ${short(evaluation.DeploymentID)}`);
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
  if (evaluation.BlockedEval !== "") {
    line(
      `Evaluation ${short(evaluation.BlockedEval)} is blocked until there is capacity for the remaining allocations`,
    );
  }
  // Do not wait for the blocked evaluation: capacity may never become available.
  if (failures.length > 0) return 2;
  if (evaluation.NextEval !== "") return await monitorEvaluation(api, evaluation.NextEval, verbose);
  if (evaluation.DeploymentID !== "") {
    const status = await monitorDeployment(api, evaluation.DeploymentID, verbose);
    return status === "successful" ? 0 : 1;
  }
  return 0;
}

export async function finished(api: Api, id: string): Promise<Evaluation> {
  const over = new AbortController();
  void explainWait(api, over.signal);
  try {
    for await (const evaluation of api.watch("GET /v1/evaluation/{id}", { id })) {
      if (["complete", "failed", "canceled"].includes(evaluation.Status)) return evaluation;
    }
    throw new Error(`evaluation ${id} no longer exists`);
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

/** Follows a deployment until it ends, with live updates on a terminal. Resolves with its final status. */
export async function monitorDeployment(api: Api, id: string, verbose = false): Promise<string> {
  head(`Monitoring deployment "${shortId(id, verbose)}"`);
  let before = "";
  let waitedFor = "";
  for await (const deployment of api.watch("GET /v1/deployment/{id}", { id })) {
    const isWaiting = deployment.IsMultiregion && ["pending", "blocked"].includes(deployment.Status);
    if (isWaiting && deployment.StatusDescription !== waitedFor) {
      waitedFor = deployment.StatusDescription;
      const regions = await regionsOfJob(api.with({ namespace: deployment.Namespace }), deployment.JobID);
      erase(before);
      before = "";
      line(`${waitingFor(regions, id)}: ${waitedFor}`);
    }
    const isOver = ["successful", "failed", "cancelled"].includes(deployment.Status);
    const shown = `${facts(deploymentFacts(deployment, verbose))}\n\n${styled("bold", "Deployed")}\n${deployedGroups(deployment)}`;
    // On a terminal, each update overwrites the previous one. Otherwise only the final state is printed.
    if (process.stdout.isTTY || isOver) {
      erase(before);
      before = `\n${indented(shown)}\n`;
      print(before);
    }
    if (isOver) return deployment.Status;
  }
  throw new Error(`deployment ${id} no longer exists`);
}

function erase(printed: string): void {
  if (printed !== "") process.stdout.write(`\x1b[${printed.split("\n").length}A\x1b[J`);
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
  change: "evaluate" | "periodic/force" | "revert" | "scale",
  body: object,
  { detach, verbose = false }: { readonly detach: boolean; readonly verbose?: boolean },
): Promise<number> {
  const { EvalID, Warnings } = await api.call(`PUT /v1/job/{id}/${change}`, { id, body });
  printWarnings(Warnings);
  if (EvalID !== "" && !detach) return await monitorEvaluation(api, EvalID, verbose);
  print(EvalID === "" ? `Job "${id}" updated` : `Evaluation ID: ${EvalID}`);
  return 0;
}
