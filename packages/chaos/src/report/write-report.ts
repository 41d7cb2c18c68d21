// The report folder of a chaos run: see docs/testing/chaos.md.
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { redact, redactBytes, type Secrets } from "@steppe/cluster";
import { formatSavedHistory, type SavedHistory } from "../history/history-file.ts";
import type { ChaosResult, LogFile } from "../schema/result.ts";
import type { LogSample } from "../target/log-clock.ts";
import { type DetailSources, detailsOf } from "./details.ts";
import { addFile, clearFolder, FILES, isTaken, LOGS } from "./folder.ts";
import { renderJunit } from "./junit.ts";
import { renderPage } from "./page.ts";
import { historyRedactor, redactJson, redactScenario } from "./redact.ts";
import { ServiceLogs } from "./service-log.ts";

/** Fills an empty directory with log files, in any layout, as `cluster.saveLogs` does. */
type SaveLogs = (directory: string) => Promise<unknown>;

export interface ReportOptions extends Pick<DetailSources, "lost"> {
  readonly saveLogs?: SaveLogs | undefined;
  /** More logs, as text by name, such as `clients/orders/eu#1.stderr`. */
  readonly clientLogs?: ReadonlyMap<string, string> | undefined;
  /** The size of each task's log over time, by the log's name. The report estimates the time of each line from it. */
  readonly logSamples?: ReadonlyMap<string, readonly LogSample[]> | undefined;
  readonly history?: SavedHistory | undefined;
  /** Strings that must appear nowhere in the report, such as the cluster's token. */
  readonly secrets?: Secrets | undefined;
}

const LOG_NAME_LENGTH_MAX = 120;

/**
 * Deletes an earlier report, and writes the scenario file. Call it before a run, so that an unusable directory is found
 * early, and a run that is killed does not leave the previous run's verdict behind.
 */
export async function beginReport(
  folder: string,
  scenario: string,
  secrets: Secrets = [],
  hasHistory = false,
): Promise<void> {
  await clearReport(folder, hasHistory);
  await addFile(folder, FILES.scenario, redactScenario(scenario, secrets)).catch(unwritable(folder));
}

export async function clearReport(folder: string, hasHistory: boolean): Promise<void> {
  await clearFolder(folder, hasHistory).catch(unwritable(folder));
}

function unwritable(folder: string): (cause: Error) => never {
  return (cause) => {
    throw new Error(`cannot write the report to ${folder}: ${cause.message}`, { cause });
  };
}

/** Resolves with the result as it was written: with its logs, and without secrets. */
export async function writeReport(
  result: ChaosResult,
  folder: string,
  options: ReportOptions = {},
): Promise<ChaosResult> {
  const { history, lost, logSamples = new Map(), secrets = [] } = options;
  await beginReport(folder, result.scenario, secrets, history !== undefined);
  const ofService = new ServiceLogs(result, logSamples, secrets);
  const { logs, notes } = await addLogs(folder, options, ofService);
  if (redactScenario(result.scenario, secrets) !== result.scenario) {
    notes.push(`A secret was redacted from ${FILES.scenario}. To replay the run, put it back in a copy of that file.`);
  }
  const written = { ...redactJson({ ...result, notes: [...result.notes, ...notes] }, secrets), logs };
  await addFile(folder, FILES.json, `${JSON.stringify(written, undefined, 2)}\n`);
  if (history !== undefined) {
    const redactChunk = historyRedactor(secrets);
    await addFile(folder, FILES.history, function* () {
      for (const chunk of formatSavedHistory(history)) yield redactChunk(chunk);
    });
  }
  await addFile(folder, FILES.junit, renderJunit(written));
  const details = detailsOf(result, { histories: history?.workloads, lost, serviceLogs: ofService.logs });
  await addFile(folder, FILES.page, renderPage(written, redactJson(details, secrets)));
  return written;
}

async function addLogs(folder: string, { saveLogs, clientLogs, secrets = [] }: ReportOptions, ofService: ServiceLogs) {
  const logs: LogFile[] = [];
  const notes: string[] = [];
  // A log that cannot be saved gets a note, and the rest of the report is still written.
  const note = (error: Error) => notes.push(`Not all logs could be saved: ${error.message}`);
  const add = async (given: string, bytes: Buffer) => {
    const name = redact(given, secrets);
    const path = freePath(folder, name);
    await addFile(folder, path, redactBytes(bytes, secrets));
    logs.push({ name, path });
    ofService.add(given, bytes);
  };
  if (saveLogs !== undefined) {
    // Logs pass through a private directory, so that a secret is never in the report folder, not even briefly.
    const staging = await mkdtemp(join(tmpdir(), "steppe-logs-"));
    const addStaged = async (file: string) => add(file.replace(/\.log$/, ""), await readFile(join(staging, file)));
    try {
      await saveLogs(staging).catch(note);
      for (const file of (await filesUnder(staging)).sort()) await addStaged(file).catch(note);
    } finally {
      await rm(staging, { recursive: true, force: true });
    }
  }
  // Redacted as text, where the gap in an excerpt can be recognized.
  for (const [name, text] of clientLogs ?? []) await add(name, Buffer.from(redact(text, secrets))).catch(note);
  return { logs, notes };
}

/** Does not follow symbolic links, which some forms of a recursive `readdir` do. */
async function filesUnder(root: string, prefix = ""): Promise<string[]> {
  const files: string[] = [];
  for (const entry of await readdir(join(root, prefix), { withFileTypes: true })) {
    if (entry.isFile()) files.push(prefix + entry.name);
    if (entry.isDirectory()) files.push(...(await filesUnder(root, `${prefix}${entry.name}/`)));
  }
  return files;
}

/** An unused path for the log. A task's name may contain `:` or `"`, which CI systems reject in an artifact's paths. */
function freePath(folder: string, name: string): string {
  const segments = name.split("/").map((it) => it.slice(-LOG_NAME_LENGTH_MAX).replace(/^[.-]|[^\w.-]/gu, "_"));
  for (let n = 1; ; n++) {
    const path = `${LOGS}/${segments.join("/")}${n === 1 ? "" : `-${n}`}.log`;
    if (!isTaken(folder, path)) return path;
  }
}
