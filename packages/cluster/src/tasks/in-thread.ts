// A test's clients share the event loop with its cluster. A scan of the process table there would silence the clients just
// before a fault, and the service would be idle when hit. So blocking calls run in one thread, which all clusters share.
import { Worker } from "node:worker_threads";
import type { Calls, Reply, Request } from "./task-thread.ts";

const waiting = new Map<number, (reply: Reply) => void>();
let thread: Worker | undefined;
let lastId = 0;

export async function inThread<Name extends keyof Calls>(
  name: Name,
  ...args: Parameters<Calls[Name]>
): Promise<Awaited<ReturnType<Calls[Name]>>> {
  const id = ++lastId;
  thread ??= startThread();
  thread.postMessage({ id, name, args, env: { ...process.env } } satisfies Request);
  thread.ref();
  const reply = await new Promise<Reply>((resolve) => waiting.set(id, resolve));
  waiting.delete(id);
  if (waiting.size === 0) thread?.unref();
  if ("error" in reply) throw reply.error;
  return reply.result as Awaited<ReturnType<Calls[Name]>>;
}

function startThread(): Worker {
  const extension = import.meta.url.endsWith(".ts") ? "ts" : "js";
  // Without the test runner's loaders and flags, from the command line or from NODE_OPTIONS.
  const options = { execArgv: ["--disable-warning=ExperimentalWarning"], env: {} };
  return new Worker(new URL(`./task-thread.${extension}`, import.meta.url), options)
    .on("message", (reply: Reply) => waiting.get(reply.id)?.(reply))
    .on("error", (error) => {
      thread = undefined;
      for (const [id, settle] of waiting) settle({ id, error });
    });
}
