// One attempt of each kind of probe.
import { spawn } from "node:child_process";
import { once, setMaxListeners } from "node:events";
import type { IncomingMessage, RequestOptions } from "node:http";
import { finished } from "node:stream/promises";
import { formatDuration } from "@steppe/cluster";
import { messageOf } from "../errors.ts";

export interface Outcome {
  readonly ok: boolean;
  readonly detail?: string | undefined;
}

/** Passes by resolving, perhaps with a detail for the report. It releases what it holds when the signal aborts. */
export type Attempt = (signal: AbortSignal) => Promise<string | undefined>;

const DETAIL_MAX = 400;

/** Never rejects, and returns in time even if the attempt ignores its signal. */
export async function attemptWithin(timeoutMs: number, stop: AbortSignal, attempt: Attempt): Promise<Outcome> {
  const over = new AbortController();
  setMaxListeners(Infinity, over.signal);
  const timer = setTimeout(() => over.abort(new Error(`timed out after ${formatDuration(timeoutMs)}`)), timeoutMs);
  try {
    return {
      ok: true,
      detail: await unlessAborted(stop, () => unlessAborted(over.signal, () => attempt(over.signal))),
    };
  } catch (error) {
    return { ok: false, detail: messageOf(error).slice(0, DETAIL_MAX) };
  } finally {
    clearTimeout(timer);
    over.abort();
  }
}

/** Stops waiting for the action when the signal aborts. */
export async function unlessAborted<T>(signal: AbortSignal, action: () => Promise<T>): Promise<T> {
  signal.throwIfAborted();
  return await new Promise((resolve, reject) => {
    const abort = (): void => reject(signal.reason);
    signal.addEventListener("abort", abort);
    void action()
      .then(resolve, reject)
      .finally(() => signal.removeEventListener("abort", abort));
  });
}

export async function callFunction(run: (signal: AbortSignal) => unknown, signal: AbortSignal): Promise<undefined> {
  if ((await run(signal)) === false) throw new Error("returned false");
}

/** Passes on a complete 2xx response. Redirects are not followed. */
export async function getUrl(url: string, options: RequestOptions): Promise<undefined> {
  const { get } = /^https:/i.test(url) ? process.getBuiltinModule("node:https") : process.getBuiltinModule("node:http");
  const response = await new Promise<IncomingMessage>((resolve, reject) =>
    get(url, options, resolve).on("error", reject),
  );
  await finished(response.resume());
  const { statusCode = 0 } = response;
  if (statusCode < 200 || statusCode > 299) throw new Error(`status ${statusCode}`);
}

/** Passes on exit code 0. The command has a process group of its own, so that nothing it starts outlives the attempt. */
export async function runCommand(
  command: string,
  {
    cwd,
    env,
    signal,
  }: { readonly cwd: string | undefined; readonly env: NodeJS.ProcessEnv; readonly signal: AbortSignal },
): Promise<undefined> {
  const child = spawn(command, { shell: true, detached: true, cwd, env, stdio: ["ignore", "pipe", "pipe"] });
  const killGroup = (): void => {
    signal.removeEventListener("abort", killGroup);
    child.off("exit", killGroup);
    try {
      if (child.pid !== undefined) process.kill(-child.pid, "SIGKILL");
    } catch {
      // The group is empty.
    }
  };
  signal.addEventListener("abort", killGroup);
  child.on("exit", killGroup);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    signal.addEventListener("abort", () => stream.destroy());
    stream.setEncoding("utf8").on("data", (text) => {
      output = `${output}${text}`.slice(-DETAIL_MAX / 2);
    });
  }
  const [code, killedBy] = await once(child, "close");
  if (code === 0) return;
  const said = output.replace(/[\s\p{Cc}]+/gu, " ").trim();
  throw new Error(`${code === null ? `killed by ${killedBy}` : `exit code ${code}`}${said && `: ${said}`}`);
}
