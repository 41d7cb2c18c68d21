// The thread that makes the blocking calls of `in-thread.ts`.
import { parentPort } from "node:worker_threads";
import { isActive } from "../host/process-table.ts";
import { clearKernelState } from "./kernel-state.ts";
import { reclaimFiles } from "./reclaim-files.ts";
import { isTaskAddress } from "./task-addresses.ts";
import {
  describeActive,
  findTargets,
  finishFreeze,
  freezeProcesses,
  killProcesses,
  listTasks,
  thawBeforeWatchdogs,
  thawProcesses,
  waitForExit,
} from "./task-processes.ts";

const CALLS = {
  clearKernelState,
  describeActive,
  findTargets,
  finishFreeze,
  freezeProcesses,
  isTaskAddress,
  isActive,
  killProcesses,
  listTasks,
  reclaimFiles,
  thawBeforeWatchdogs,
  thawProcesses,
  waitForExit,
};

export type Calls = typeof CALLS;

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
