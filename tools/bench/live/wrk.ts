// Load by wrk, a process of its own that takes little of the machine: https://github.com/wg/wrk.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { text as readText } from "node:stream/consumers";

const FOLDER = join(import.meta.dirname, "../load");

export interface Load {
  readonly url: string;
  /** Connections, each with one request under way. */
  readonly concurrency: number;
  readonly seconds: number;
  /** Default: GET of the URL. */
  readonly register?: { readonly prefix: string; readonly body: string };
}

export interface Measured {
  readonly perSecond: number;
}

/** Rejects when wrk is absent, or any answer was not 2xx or 3xx. */
export async function wrk(load: Load): Promise<Measured> {
  const { requests, durationUs, failed } = await wrkCounts(load);
  if (failed) throw new Error(`${failed} of ${requests} requests to ${load.url} failed`);
  return { perSecond: (requests * 1e6) / durationUs };
}

export interface Counts {
  /** Those that got a response. */
  readonly requests: number;
  readonly durationUs: number;
  /** Responses with an error status, and errors of connections. */
  readonly failed: number;
  /** Only the former, and only for `register`. */
  readonly refused?: number;
}

export async function wrkCounts({ url, concurrency, seconds, register }: Load): Promise<Counts> {
  const script = register === undefined ? "get.lua" : "register.lua";
  const args = ["-t1", `-c${concurrency}`, `-d${seconds}s`, "--timeout", "30s", "-s", join(FOLDER, script)];
  args.push(url, ...(register === undefined ? [] : ["--", register.prefix, register.body]));
  const child = spawn("wrk", args, { stdio: ["ignore", "pipe", "inherit"] });
  const ended = once(child, "close");
  const output = await readText(child.stdout);
  const [code] = await ended;
  const line = output.split("\n").find((it) => it.startsWith("{"));
  if (code !== 0 || line === undefined) throw new Error(`wrk ended with ${code}: ${output}`);
  return JSON.parse(line);
}

/** Throws, telling how to get it, when wrk is not there. */
export function needWrk(): void {
  if (spawnSync("wrk", ["--version"], { stdio: "ignore" }).error === undefined) return;
  throw new Error("this scenario makes its load with wrk: apt-get install wrk (Debian), brew install wrk (macOS)");
}
