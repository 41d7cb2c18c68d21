// The report folder of a chaos run: see docs/chaos-report.md.
import type { ChaosResult } from "../schema/result.ts";
import { addFile, clearFolder, FILES } from "./folder.ts";
import { renderJunit } from "./junit.ts";
import { addLogs, type SaveLogs } from "./logs.ts";
import { renderPage } from "./page.ts";
import { redact, redactJson, type Secrets } from "./redact.ts";

export interface ReportOptions {
  /** Usually `(directory) => cluster.saveLogs(directory)`. */
  readonly saveLogs?: SaveLogs | undefined;
  /** Strings that must appear nowhere in the report, such as the cluster's token. */
  readonly secrets?: Secrets | undefined;
}

/**
 * Replaces an earlier report with the scenario alone. Called before a run, it finds an unusable folder early, and a run
 * that is killed leaves its scenario instead of the previous verdict.
 */
export async function beginReport(folder: string, scenario: string, secrets: Secrets = []): Promise<void> {
  try {
    await clearFolder(folder);
    await addFile(folder, FILES.scenario, redact(scenario, secrets));
  } catch (cause) {
    throw new Error(`cannot write the report to ${folder}: ${(cause as Error).message}`, { cause });
  }
}

/** Resolves with the result as it was written: with its logs, and without tokens. */
export async function writeReport(
  result: ChaosResult,
  folder: string,
  { saveLogs, secrets = [] }: ReportOptions = {},
): Promise<ChaosResult> {
  await beginReport(folder, result.scenario, secrets);
  const { logs = [], notes = [] } = saveLogs === undefined ? {} : await addLogs(folder, saveLogs, secrets);
  if (redact(result.scenario, secrets) !== result.scenario) {
    notes.push(`A token was redacted from ${FILES.scenario}. To replay the run, put it back in a copy of that file.`);
  }
  const written = redactJson({ ...result, logs, notes: [...result.notes, ...notes] }, secrets);
  await addFile(folder, FILES.json, `${JSON.stringify(written, undefined, 2)}\n`);
  await addFile(folder, FILES.junit, renderJunit(written));
  await addFile(folder, FILES.page, renderPage(written));
  return written;
}
