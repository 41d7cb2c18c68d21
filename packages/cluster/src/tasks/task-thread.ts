// The worker thread that keeps blocking calls, such as scans of the process table, off the main event loop.
import { parentPort } from "node:worker_threads";
import { CALLS, type Calls } from "./blocking-calls.ts";

export interface Request {
  readonly id: number;
  readonly name: keyof Calls;
  readonly args: readonly unknown[];
  /** The caller's current environment, which selects programs and the Docker engine. */
  readonly env: NodeJS.ProcessEnv;
}

export type Reply = { readonly id: number } & ({ readonly result: unknown } | { readonly error: unknown });

parentPort?.on("message", async ({ id, name, args, env }: Request) => {
  process.env = env;
  try {
    parentPort?.postMessage({ id, result: await Reflect.apply(CALLS[name], undefined, args) } satisfies Reply);
  } catch (error) {
    parentPort?.postMessage({ id, error } satisfies Reply);
  }
});
