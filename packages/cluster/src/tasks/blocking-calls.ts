// The functions that `inThread` can run. Each must be safe to repeat, because it runs again if the thread fails.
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

export const CALLS = {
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
