// The reasons why a job does not run, and their words. The client, the CLI, the UI and the trace all show these.
import type { AllocListStub, AllocMetric, StatusSchedulingResponse, TaskState } from "../../gen/bodies.ts";

/** Why a job has failed or stands still in one region. */
export interface Reason {
  /**
   * - `unscheduled`: no worker takes the job's evaluation
   * - `unplaced`: no node can take an allocation
   * - `waiting`: a task needs something before it can start
   * - `unhealthy`: the tasks run, but a check fails, or the allocation did not become healthy in time
   * - `restarting`: a task has failed, and its node will start it again
   * - `restarted`: a task has failed, and its next attempt began less than five minutes ago
   * - `failed`: a task has failed for good in its allocation, which may be rescheduled
   */
  readonly kind: "unscheduled" | "unplaced" | "waiting" | "unhealthy" | "restarting" | "restarted" | "failed";
  /** The whole reason in one line, for people. It quotes the job and its tasks, without control characters. */
  readonly text: string;
  /** Empty if the reason concerns the whole job. */
  readonly group: string;
  /** Empty if the reason concerns the whole group. */
  readonly task: string;
  /** The allocation to which it happened last. Absent for `unscheduled` and `unplaced`. */
  readonly allocation?: AllocListStub;
  /** For `unplaced`: what the scheduler found. It records nothing for a system job that suits no node. */
  readonly metric?: AllocMetric;
  /** The check that fails, or that had the task restarted. */
  readonly check?: FailedCheck;
  /** How the standard error of a task that exited ends, or else its standard output. Absent unless the token may read logs. */
  readonly lastLines?: readonly string[];
}

/** A service check, with its last answer. */
export interface FailedCheck {
  readonly name: string;
  readonly service: string;
  /** The HTTP status; 0 if there was no HTTP response. */
  readonly status: number;
  /** The beginning of the response's body, or the error. */
  readonly output: string;
}

export type TaskEvent = NonNullable<TaskState["Events"]>[number];
export type TaskKind = keyof typeof VERBS;

const VERBS = {
  failed: "failed",
  restarting: "failed and will restart",
  waiting: "cannot start yet",
  unhealthy: "was marked unhealthy",
  restarted: "failed on its previous attempt",
};
/** Of a check's answer, or of one line of a task. */
const QUOTE_MAX = 200;
const LINES_QUOTED = 5;

export function taskReason(kind: TaskKind, allocation: AllocListStub, task: string, event: TaskEvent): Reason {
  const { Type, DisplayMessage, Details } = event;
  const check = recordedCheck(event);
  if (check !== undefined && kind === "unhealthy") return checkReason(allocation, Details?.check_task ?? "", check);
  const message = Details?.oom_killed === "true" ? `${DisplayMessage}, out of memory` : DisplayMessage;
  const cause = message.startsWith(Type) ? message : `${Type}: ${message}`;
  const what = `task "${task}" of group "${allocation.TaskGroup}" ${VERBS[kind]}: ${cause}`;
  return reasonAbout(allocation, kind, task, what, check);
}

export function checkReason(allocation: AllocListStub, task: string, check: FailedCheck): Reason {
  // A check without a name of its own is named after its service.
  const name = /^service: ".*" check$/.test(check.name) ? "" : ` "${check.name}"`;
  return reasonAbout(allocation, "unhealthy", task, `service "${check.service}" does not pass its check${name}`, check);
}

/** For an allocation of which no task tells more. */
export function groupReason(kind: "failed" | "unhealthy", allocation: AllocListStub): Reason {
  const { TaskGroup, ClientDescription } = allocation;
  const cause = kind === "failed" && ClientDescription ? `: ${ClientDescription}` : "";
  return reasonAbout(allocation, kind, "", `an allocation of group "${TaskGroup}" ${VERBS[kind]}${cause}`);
}

function reasonAbout(
  allocation: AllocListStub,
  kind: TaskKind,
  task: string,
  what: string,
  check?: FailedCheck,
): Reason {
  const answer = [check?.status && `HTTP ${check.status}`, quoted(check?.output ?? "")].filter(Boolean).join(": ");
  const text = oneLine(`${what} (allocation ${allocation.ID.slice(0, 8)})${answer && `; last answer: ${answer}`}`);
  return { kind, text, group: allocation.TaskGroup, task, allocation, ...(check && { check }) };
}

/** Steppe's nodes add a failing check to the event that it causes, because the results of checks end with the task. */
export function recordedCheck({ Details }: TaskEvent): FailedCheck | undefined {
  const { check_name: name, check_service: service = "", check_status = 0, check_output: output = "" } = Details ?? {};
  return name === undefined ? undefined : { name, service, status: Number(check_status), output };
}

export function withLastLines(reason: Reason, stream: "stderr" | "stdout", lastLines: readonly string[]): Reason {
  // Indented lines are mostly the frames of a stack, and a task that restarts repeats itself.
  const flush = lastLines.filter((it) => /^\S/.test(it));
  const distinct = (flush.length > 0 ? flush : lastLines).filter((it, n, all) => all.lastIndexOf(it) === n);
  const end = distinct.slice(-LINES_QUOTED).map(quoted).join(" | ");
  const text = `${reason.text}; standard ${stream === "stderr" ? "error" : "output"} ends with: ${end}`;
  return { ...reason, text, lastLines };
}

/** The sentences that say why a region cannot schedule, and what to do. Undefined if no problem was observed. */
export function cannotSchedule(
  status: Pick<StatusSchedulingResponse, "Region" | "Problem" | "Remedy">,
): string | undefined {
  const { Region, Problem, Remedy } = status;
  return Problem === "" ? undefined : `Region ${Region} cannot schedule: ${Problem}. ${Remedy}`;
}

function quoted(text: string): string {
  const characters = [...oneLine(text.replace(/\p{Cc}\[[\d;]*m/gu, ""))];
  return characters.length > QUOTE_MAX ? `${characters.slice(0, QUOTE_MAX - 1).join("")}…` : characters.join("");
}

/** A terminal would obey the control characters in a task's message. */
export const oneLine = (text: string): string => text.replace(/[\s\p{Cc}\p{Bidi_Control}]+/gu, " ").trim();
