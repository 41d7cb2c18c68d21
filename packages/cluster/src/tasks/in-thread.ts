// Runs blocking calls in one worker thread, which all clusters share. A test's clients share the main event loop with
// the cluster. Scanning the process table there would stall them just before a fault, which would then hit an idle
// service.
import { Worker } from "node:worker_threads";
import { threadFile } from "../host/command.ts";
import { CALLS, type Calls } from "./blocking-calls.ts";
import type { Reply, Request } from "./task-thread.ts";

const waiting = new Map<number, (reply: Reply | undefined) => void>();
let thread: Worker | undefined;
let hasFailed = false;
let lastId = 0;

export async function inThread<Name extends keyof Calls>(
  name: Name,
  ...args: Parameters<Calls[Name]>
): Promise<Awaited<ReturnType<Calls[Name]>>> {
  const reply = hasFailed ? undefined : await send(name, args);
  if (reply === undefined) return await Reflect.apply(CALLS[name], undefined, args);
  if ("error" in reply) throw reply.error;
  return reply.result as Awaited<ReturnType<Calls[Name]>>;
}

/** Resolves with undefined if the thread fails. */
async function send(name: keyof Calls, args: readonly unknown[]): Promise<Reply | undefined> {
  const id = ++lastId;
  thread ??= startThread();
  thread.postMessage({ id, name, args, env: { ...process.env } } satisfies Request);
  thread.ref();
  const reply = await new Promise<Reply | undefined>((resolve) => waiting.set(id, resolve));
  waiting.delete(id);
  if (waiting.size === 0) thread.unref();
  return reply;
}

function startThread(): Worker {
  // Do not inherit the test runner's loaders and flags, from the command line or from NODE_OPTIONS.
  const options = { execArgv: ["--disable-warning=ExperimentalWarning"], env: {} };
  return new Worker(threadFile(import.meta.dirname, "task-thread"), options)
    .on("message", (reply: Reply) => waiting.get(reply.id)?.(reply))
    .on("error", (error) => {
      // Fall back to the main thread. A worker cannot start once the working directory or the installation is deleted,
      // but tasks must still be killed.
      hasFailed = true;
      process.emitWarning(`faults will block the event loop, because their thread failed: ${error}`, "SteppeWarning");
      for (const settle of waiting.values()) settle(undefined);
    });
}
