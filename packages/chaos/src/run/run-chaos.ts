import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { redact, type Secrets } from "@steppe/cluster";
import { createMutex } from "@steppe/concurrency";
import { messageOf } from "@steppe/model/text";
import { inContext } from "../errors.ts";
import { redactJson } from "../report/redact.ts";
import { beginReport, writeReport } from "../report/write-report.ts";
import { readScenario } from "../scenario/files.ts";
import { fitPlan, withStandIns } from "../scenario/fit.ts";
import { formatScenario } from "../scenario/format.ts";
import { type Plan, planScenario } from "../scenario/plan.ts";
import { nameOf } from "../scenario/steps.ts";
import type { ChaosResult } from "../schema/result.ts";
import type { Scenario } from "../schema/scenario.ts";
import { type ChaosTarget, CLUSTER_IN_USE, layoutOf } from "../target/target.ts";
import { checkComposeClients } from "./compose-services.ts";
import { Experiment, type ExperimentOptions, type TrialOptions } from "./experiment.ts";
import { secretsOf } from "./secrets.ts";
import type { Alarm } from "./trial.ts";

/** Options of `runChaos`. */
export interface ChaosOptions extends ExperimentOptions {
  /** The directory for the report. By default, only a run that does not pass writes one, to a temporary directory. */
  readonly report?: string | undefined;
}

export interface RunOptions extends ChaosOptions, TrialOptions {
  /** Decides from the result whether a report is written. An earlier report is kept unless this returns true. */
  readonly wantsReport?: (result: ChaosResult) => boolean;
}

/** The clusters that a run is using. A cluster from the library has no control API, so no other process can use it. */
const inUse = new WeakSet<ChaosTarget>();
/** Reports are written one at a time, because the trials of a search share one directory. */
const inOrder = createMutex();

/**
 * Runs the jobs, waits until the probes pass, injects the faults while probing, and undoes them. `scenario` may be the
 * path of a scenario file. Rejects if the scenario is invalid, another run is using the cluster, or the report cannot be
 * written although nothing was violated. Every other outcome is a result, so assert on its `verdict`.
 */
export async function runChaos(
  cluster: ChaosTarget,
  scenario: Scenario | string,
  options: ChaosOptions = {},
): Promise<ChaosResult> {
  if (inUse.has(cluster)) throw new Error(CLUSTER_IN_USE);
  inUse.add(cluster);
  try {
    const plan = await planScenario(typeof scenario === "string" ? await readScenario(scenario) : scenario);
    return await runPlan(cluster, await checkPlan(cluster, plan), options);
  } finally {
    inUse.delete(cluster);
  }
}

/** The plan as it will run on this cluster. Rejects if the cluster does not support a step, probe or workload. */
export async function checkPlan(target: ChaosTarget, plan: Plan): Promise<Plan> {
  await target.refresh();
  const layout = layoutOf(target);
  const fitted = fitPlan(plan, layout);
  for (const step of fitted.steps) {
    await inContext(step, `step "${nameOf(step)}"`, () => step.do && target.check(withStandIns(step.do, layout)));
  }
  await checkComposeClients(target, fitted);
  return fitted;
}

export async function runPlan(target: ChaosTarget, plan: Plan, options: RunOptions): Promise<ChaosResult> {
  const secrets = await secretsOf(plan, target);
  if (options.report !== undefined && options.wantsReport === undefined)
    await prepareReport(options.report, plan, secrets);
  // The progress and the result quote what clients have printed, and end up in the logs of CI.
  const onProgress = options.onProgress && ((line: string) => options.onProgress?.(redact(line, secrets)));
  // A search prints alarms, and matches them with results by the ID of their expectation.
  const onAlarm = (alarm: Alarm): boolean => options.observer?.onAlarm(redactJson(alarm, secrets)) ?? false;
  const observer = options.observer && { ...options.observer, onAlarm };
  const experiment = new Experiment(target, plan, { ...options, onProgress, observer });
  const result = await experiment.run();
  const shown = redactJson(result, secrets);
  const isWanted = options.wantsReport?.(shown) ?? (options.report !== undefined || result.verdict !== "passed");
  if (!isWanted) return shown;
  const contents = { ...experiment.attachments, saveLogs: (it: string) => target.saveLogs(it), secrets };
  try {
    const report = options.report ?? (await temporaryReportFolder());
    return { ...(await inOrder(() => writeReport(result, report, contents))), report };
  } catch (error) {
    if (result.verdict !== "violated") throw error;
    return redactJson({ ...result, error: [result.error ?? [], messageOf(error)].flat().join("\n") }, secrets);
  }
}

export function prepareReport(folder: string, plan: Plan, secrets: Secrets): Promise<void> {
  return beginReport(folder, formatScenario(plan), secrets, plan.workloads.length > 0);
}

export function temporaryReportFolder(): Promise<string> {
  return mkdtemp(join(tmpdir(), "steppe-chaos-"));
}
