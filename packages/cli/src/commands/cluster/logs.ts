import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { hasLostReader, MergedLogs, NoCluster, type ProcessLine, processLogs } from "@steppe/cluster";
import { didYouMean } from "@steppe/model/did-you-mean";
import { escapeInvisible } from "@steppe/model/text";
import { UsageError } from "../../command-line.ts";
import { flag } from "../../flag.ts";
import { clusterCommand } from "./arguments.ts";
import { logText } from "./log-text.ts";

const POLL_MS = 200;
const WRITE_LENGTH = 64 * 1024;

/**
 * Reads the log files directly, so it also works if the cluster is starting, is stopped or has lost its background
 * process.
 */
export const logs = clusterCommand({
  usage: "cluster logs [options] [NAME]",
  description:
    "Print the logs of one process (eu/server-1), one region (eu), or by default the whole cluster, merged by time.",
  flags: {
    f: flag.switch("Follow the logs as they grow."),
    n: flag.number("N", "Print only the last N lines that match. Default: all."),
    job: flag.text("ID", "Print only the lines of this job, in any namespace."),
    trace: flag.text("ID", "Print only the lines of this trace. A prefix of its ID is enough."),
    json: flag.toggle("Print JSON lines, or with -json=false, text. Default: text on a terminal, else JSON."),
  },
  maxNames: 1,
  async run({ folder, flags, names: [name] }) {
    const { f: follows, n: count, job, trace, json = !process.stdout.isTTY } = flags;
    if (!Number.isInteger(count ?? 0)) throw new UsageError(`-n must be a whole number, got ${count}`);
    checkName(folder, name);
    const merged = new MergedLogs();
    // A write's callback gets the error.
    process.stdout.on("error", () => undefined);
    for (let limit = count; ; limit = undefined) {
      // Listed anew each time, because a cluster that is starting gains processes.
      const wanted = processLogs(folder).filter(({ id }) => isNamed(id, name));
      const width = Math.max(...wanted.map(({ id }) => id.length));
      const lines = matching(merged.read(wanted, !follows), job, trace?.toLowerCase());
      const format = (line: ProcessLine) => (json ? escapeInvisible(JSON.stringify(line)) : logText(line, width));
      const isRead = await printAll(limit === undefined ? lines : last(lines, limit), format);
      if (!follows || !isRead || hasLostReader(process.stdout.fd)) return 0;
      await sleep(POLL_MS);
    }
  },
});

function isNamed(id: string, name: string | undefined): boolean {
  return name === undefined || id === name || id.startsWith(`${name}/`);
}

function checkName(folder: string, name: string | undefined): void {
  const ids = processLogs(folder).flatMap(({ id, logFile }) => (existsSync(logFile) ? id : []));
  if (ids.length === 0) throw new NoCluster();
  if (ids.some((id) => isNamed(id, name))) return;
  const hint = didYouMean(name ?? "", [...ids, ...ids.map((id) => id.replace(/\/.*/, ""))]);
  throw new Error(`unknown part or region ${name}: expected one of ${ids.join(", ")}${hint}`);
}

function* matching(lines: Iterable<ProcessLine>, job?: string, trace?: string): Generator<ProcessLine> {
  for (const line of lines) {
    const isOfTrace = trace === undefined || (typeof line.trace === "string" && line.trace.startsWith(trace));
    if (isOfTrace && (job === undefined || line.job === job)) yield line;
  }
}

function last<T>(items: Iterable<T>, count: number): T[] {
  const kept: T[] = [];
  for (const item of items) if (kept.push(item) > 2 * count) kept.splice(0, kept.length - count);
  return kept.slice(Math.max(0, kept.length - count));
}

/** Reads the lines no faster than they can be written. Resolves with false if the output's reader has gone. */
async function printAll(lines: Iterable<ProcessLine>, format: (line: ProcessLine) => string): Promise<boolean> {
  let text = "";
  for (const line of lines) {
    text += `${format(line)}\n`;
    if (text.length < WRITE_LENGTH) continue;
    if (!(await write(text))) return false;
    text = "";
  }
  return text === "" || (await write(text));
}

async function write(text: string): Promise<boolean> {
  const error = await new Promise<NodeJS.ErrnoException | null | undefined>((done) => process.stdout.write(text, done));
  if (error && error.code !== "EPIPE") throw error;
  return !error;
}
