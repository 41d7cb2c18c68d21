// What the clients of the workloads do around a step, so that they neither miss its effect nor erase it.
import { setTimeout as sleep } from "node:timers/promises";
import { OPERATIONS } from "@steppe/cluster";
import type { PlannedStep } from "../scenario/steps.ts";
import type { RunContext } from "./context.ts";

/** Gives a surge time to reach the service, also through a command that has to start. */
const LEAD_MS = 100;

export async function applyAmidWork(
  { workloads, signal }: RunContext,
  step: PlannedStep,
  apply: () => Promise<void>,
): Promise<void> {
  const mayBeFault = step.do === undefined || OPERATIONS[step.do.kind].fault !== undefined;
  const pacers = workloads.map(({ pacer }) => pacer).filter(({ canSurge }) => canSurge && mayBeFault);
  for (const it of pacers) it.startSurge();
  try {
    if (pacers.length > 0) await sleep(LEAD_MS, undefined, { signal });
    await apply();
  } finally {
    for (const it of pacers) it.endSurge();
    for (const it of workloads) it.noticeStep();
  }
}

/** The service may come back at any moment of the undo. */
export async function undoAmidWork({ workloads }: RunContext, undo: () => Promise<void>): Promise<void> {
  for (const it of workloads) it.noticeStep();
  await undo();
  for (const it of workloads) it.noticeStep();
}
