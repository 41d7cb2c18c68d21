// What is wrong with one allocation, from the events of its tasks.
import { own } from "@steppe/proto/own";
import type { AllocListStub, TaskState } from "../../gen/bodies.ts";
import { groupReason, type Reason, recordedCheck, type TaskEvent, type TaskKind, taskReason } from "./reason.ts";

const START_FAILURES = ["Driver Failure", "Setup Failure", "Task hook failed", "Failed Artifact Download"];
/** A task that keeps crashing runs in between. After this long, it counts as recovered. */
const RECOVERED_AFTER_MS = 5 * 60_000;
/** A download, or the wait for a worker, that takes less than this is part of any start. */
export const SLOW_AFTER_MS = 10_000;

type Trouble = readonly [TaskKind, TaskEvent | undefined] | undefined;

/** What is wrong with the tasks of one allocation now, whether or not the job still wants it. */
export function allocationReasons(allocation: AllocListStub, nowMs: number = Date.now()): Reason[] {
  // The tasks of a lost or disconnected allocation are only what was last heard.
  if (!["pending", "running", "failed"].includes(allocation.ClientStatus)) return [];
  return orOfGroup(
    allocation,
    reasonsOf(allocation, (state) => troubleOf(state, allocation, nowMs)),
  );
}

/**
 * Why an allocation failed, or never became healthy, also after it has been stopped. One that was updated in place has
 * served several versions, so `during` says which of its events count.
 */
export function pastReasons(allocation: AllocListStub, during?: { fromNs: number; untilNs: number }): Reason[] {
  if (during !== undefined) {
    const counts = ({ Time }: TaskEvent) => Number(Time) >= during.fromNs && Number(Time) < during.untilNs;
    return reasonsOf(allocation, ({ Events }) => pastTroubleOf((Events ?? []).filter(counts)));
  }
  const reasons = reasonsOf(allocation, (state) => {
    if (state.State === "dead" && state.Failed) return failureOf(state);
    return allocation.DeploymentStatus?.Healthy ? undefined : pastTroubleOf(state.Events ?? []);
  });
  return orOfGroup(allocation, reasons);
}

/** The failure that a young replacement is the next attempt after. */
export function inheritedReasons(
  allocation: AllocListStub,
  previous: AllocListStub | undefined,
  nowMs: number,
): Reason[] {
  if (previous?.JobVersion !== allocation.JobVersion) return [];
  if (!["pending", "running"].includes(allocation.ClientStatus)) return [];
  const hasNoVerdict = typeof allocation.DeploymentStatus?.Healthy !== "boolean";
  if (previous.ClientStatus !== "failed" && previous.DeploymentStatus?.Healthy === false)
    return hasNoVerdict ? pastReasons(previous) : [];
  return reasonsOf(previous, ({ Failed, Events }, task) => {
    const next = own(allocation.TaskStates ?? {}, task);
    const isUnproven =
      next === undefined || next.State === "pending" || (next.State === "running" && isYoung(next, nowMs));
    return Failed && isUnproven ? ["restarted", causeOfEnd(sinceLastStart(Events ?? []))] : undefined;
  });
}

function reasonsOf(allocation: AllocListStub, find: (state: TaskState, task: string) => Trouble): Reason[] {
  const reasons = Object.entries(allocation.TaskStates ?? {}).flatMap(([task, state]) => {
    const [kind, event] = find(state, task) ?? [];
    return kind === undefined || event === undefined ? [] : taskReason(kind, allocation, task, event);
  });
  // Each task records the check of a group's service.
  return [...new Map(reasons.map((it) => [it.text, it])).values()];
}

/** Nomad records no event if the check of a group's service fails. */
function orOfGroup(allocation: AllocListStub, reasons: Reason[]): Reason[] {
  if (reasons.length > 0) return reasons;
  if (allocation.ClientStatus === "failed") return [groupReason("failed", allocation)];
  return allocation.DeploymentStatus?.Healthy === false ? [groupReason("unhealthy", allocation)] : [];
}

function troubleOf(state: TaskState, { ClientStatus, DeploymentStatus }: AllocListStub, nowMs: number): Trouble {
  const all = state.Events ?? [];
  const events = sinceLastStart(all);
  if (state.State === "dead" && state.Failed) return failureOf(state);
  // Its other tasks are only being stopped.
  if (state.State === "dead" || ClientStatus === "failed") return undefined;
  const verdict = DeploymentStatus?.Healthy === false ? events.findLast(isVerdict) : undefined;
  if (state.State === "running") {
    const crash = causeOfRestart(sinceLastStart(all.slice(0, -events.length - 1)));
    return crash !== undefined && isYoung(state, nowMs) ? ["restarted", crash] : ["unhealthy", verdict];
  }
  const last = events.findLast((it) => !isVerdict(it));
  if (last !== undefined && (isWait(last) || (isDownload(last) && nowMs - Number(last.Time) / 1e6 > SLOW_AFTER_MS)))
    return ["waiting", last];
  const crash = causeOfRestart(events);
  return crash === undefined ? ["unhealthy", verdict] : ["restarting", crash];
}

function failureOf({ Events }: TaskState): Trouble {
  const events = sinceLastStart(Events ?? []);
  return ["failed", causeOfEnd(events) ?? events.at(-1)];
}

/** Of a task that has not failed for good. Its exit at the allocation's stop is no failure, because no restart follows. */
function pastTroubleOf(events: readonly TaskEvent[]): Trouble {
  const restart = events.findLastIndex((it) => it.Type === "Restarting" && !isStart(it));
  const crash = causeOfEnd(sinceLastStart(events.slice(0, restart + 1)));
  const verdict = events.findLast(isVerdict);
  // A check that gets a response shows that the task had recovered.
  if (verdict !== undefined && recordedCheck(verdict)?.status) return ["unhealthy", verdict];
  if (crash !== undefined) return ["failed", crash];
  const wait = events.some(isStart) ? undefined : events.findLast((it) => isWait(it) || (verdict && isDownload(it)));
  return wait === undefined ? ["unhealthy", verdict] : ["waiting", wait];
}

function isYoung({ Events }: TaskState, nowMs: number): boolean {
  const start = Events?.findLast(({ Type }) => Type === "Started");
  return start !== undefined && nowMs - Number(start.Time) / 1e6 < RECOVERED_AFTER_MS;
}

/** A task that has completed may also be started again, together with the others. */
function causeOfRestart(events: readonly TaskEvent[]): TaskEvent | undefined {
  return events.some(({ Type }) => Type === "Restarting") ? causeOfEnd(events) : undefined;
}

/** A restart that was asked for is no failure, so it counts as a start. */
function isStart({ Type, RestartReason }: TaskEvent): boolean {
  return Type === "Started" || RestartReason === "Restart was requested";
}

function sinceLastStart(events: readonly TaskEvent[]): TaskEvent[] {
  return events.slice(events.findLastIndex(isStart) + 1);
}

/** The last events only say what followed, such as `Not Restarting`. A task that was ended exits because of that. */
function causeOfEnd(events: readonly TaskEvent[]): TaskEvent | undefined {
  const isCause = ({ Type, KillReason, DisplayMessage }: TaskEvent) =>
    START_FAILURES.includes(Type) ||
    Type === "Restart Signaled" ||
    Boolean(KillReason) ||
    (Type === "Template" && DisplayMessage.startsWith("Template failed"));
  return events.findLast(isCause) ?? events.findLast(({ Type }) => Type === "Terminated");
}

/** Steppe records `Check Failing` if the allocation is stopped before its verdict. */
function isVerdict({ Type }: TaskEvent): boolean {
  return Type === "Alloc Unhealthy" || Type === "Check Failing";
}

function isWait({ DisplayMessage }: TaskEvent): boolean {
  return /^(Missing:|Waiting for) /.test(DisplayMessage);
}

function isDownload({ Type }: TaskEvent): boolean {
  return Type === "Driver" || Type === "Downloading Artifacts";
}
