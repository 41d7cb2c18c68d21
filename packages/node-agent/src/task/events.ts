// Constructors for task events, with the types and messages that the API shows.
import { formatDuration, messageOf, STOPPED_BY_NODE } from "@steppe/model";
import { TaskEvent } from "@steppe/proto";
import type { CheckResult } from "../checks/allocation-checks.ts";
import type { ExitResult } from "../drivers/driver.ts";
import { WITHIN_POLICY } from "./restart.ts";

/** How many of its newest events a task keeps. */
export const EVENTS_MAX = 10;

/** The most characters in any text of an event. An error may quote a whole template, or a program's output. */
const TEXT_MAX = 4_096;
/** The most characters of a check's answer, which every task of the group may record. */
const ANSWER_MAX = 1_024;

export type TaskEventFactory = (timeNs: number) => TaskEvent;

function event(type: string, display: string, fields: Partial<TaskEvent> = {}): TaskEventFactory {
  const texts = withTextsCut({ DisplayMessage: display, ...fields, Details: withTextsCut(fields.Details ?? {}) });
  return (timeNs) => TaskEvent.create({ Type: type, Time: timeNs, ...texts });
}

function withTextsCut<T extends object>(fields: T): T {
  // Copied, because a slice keeps the whole text alive.
  const cut = (text: string) => Buffer.from(`${text.slice(0, TEXT_MAX - 1)}…`).toString();
  const isLong = (value: unknown) => typeof value === "string" && value.length > TEXT_MAX;
  return Object.fromEntries(Object.entries(fields).map(([name, it]) => [name, isLong(it) ? cut(it) : it])) as T;
}

/** Turns a stored event back into a factory. */
export function replay(stored: TaskEvent): TaskEventFactory {
  return (Time) => TaskEvent.create({ ...stored, Time });
}

export const received = event("Received", "Task received by client");

export const setUp = event("Task Setup", "Building Task Directory", {
  Message: "Building Task Directory",
  Details: { message: "Building Task Directory" },
});

export const started = event("Started", "Task started by client");

export function driverFailure(error: string): TaskEventFactory {
  return event("Driver Failure", error, { DriverError: error, Details: { driver_error: error } });
}

export function setupFailure(error: string): TaskEventFactory {
  return event("Setup Failure", error, { SetupError: error, FailsTask: true, Details: { setup_error: error } });
}

export function stepFailed(step: string, error: unknown): TaskEventFactory {
  const text = `${step}: ${messageOf(error)}`;
  return event("Task hook failed", text, { Message: text, Details: { message: text } });
}

export function hookMessage(message: string): TaskEventFactory {
  return event("Task hook message", message, { Message: message, Details: { message } });
}

export const downloadingArtifacts = event("Downloading Artifacts", "Client is downloading artifacts");

export function artifactFailed(source: string, error: unknown): TaskEventFactory {
  const text = `failed to download artifact ${JSON.stringify(source)}: ${messageOf(error)}`;
  return event("Failed Artifact Download", text, { DownloadError: text, Details: { download_error: text } });
}

export function templateWaits(missing: string): TaskEventFactory {
  return event("Template", `Missing: ${missing}`);
}

export function templateFailed(error: unknown): TaskEventFactory {
  const text = `Template failed: ${messageOf(error)}`;
  return event("Template", text, { Message: text, Details: { message: text } });
}

export function driverMessage(message: string): TaskEventFactory {
  return event("Driver", message, { DriverMessage: message, Details: { driver_message: message } });
}

export function terminated(result: ExitResult): TaskEventFactory {
  const parts = [`Exit Code: ${result.exitCode}`];
  if (result.signal !== 0) parts.push(`Signal: ${result.signal}`);
  if (result.message !== "") parts.push(`Exit Message: ${JSON.stringify(result.message)}`);
  const details: Record<string, string> = {
    exit_code: String(result.exitCode),
    signal: String(result.signal),
    oom_killed: String(result.oomKilled === true),
  };
  if (result.message !== "") details.exit_message = result.message;
  return event("Terminated", parts.join(", "), {
    Message: result.message,
    ExitCode: result.exitCode,
    Signal: result.signal,
    Details: details,
  });
}

export function restartAsked(reason: string, check?: CheckResult): TaskEventFactory {
  const Details = { restart_reason: reason, ...detailsOf(check) };
  return event("Restart Signaled", reason, { RestartReason: reason, Details });
}

export function signaling(signal: string, reason = ""): TaskEventFactory {
  const text = reason || `Task being sent signal ${signal}`;
  return event("Signaling", text, { TaskSignal: signal, Details: { signal } });
}

export function restarting(reason: string, delayMs: number): TaskEventFactory {
  const delayNs = Math.round(delayMs * 1e6);
  const text = `Task restarting in ${formatDuration(delayNs)}`;
  return event("Restarting", reason === WITHIN_POLICY ? text : `${reason} - ${text}`, {
    RestartReason: reason,
    StartDelay: delayNs,
    Details: { restart_reason: reason, start_delay: String(delayNs) },
  });
}

export function notRestarting(reason: string): TaskEventFactory {
  return event("Not Restarting", reason, {
    RestartReason: reason,
    FailsTask: true,
    Details: { restart_reason: reason, fails_task: "true" },
  });
}

export function waitingForShutdownDelay(delayNs: number): TaskEventFactory {
  const text = `Waiting for shutdown_delay of ${formatDuration(delayNs)} before killing the task.`;
  return event("Waiting for Shutdown Delay", text);
}

export function killing(timeoutMs: number): TaskEventFactory {
  const timeoutNs = timeoutMs * 1e6;
  const timeout = formatDuration(timeoutNs);
  return event("Killing", `Sent interrupt. Waiting ${timeout} before force killing`, {
    KillTimeout: timeoutNs,
    Details: { kill_timeout: timeout },
  });
}

export function killedBecause(reason: string): TaskEventFactory {
  return event("Killing", reason, { KillReason: reason, Details: { kill_reason: reason } });
}

export function waitingForLease(reason: string): TaskEventFactory {
  return hookMessage(`Waiting for the singleton's lease: ${reason}`);
}

/** The kill reason `STOPPED_BY_NODE` makes the servers replace the allocation. */
export function leaseEnded(reason: string): TaskEventFactory {
  return event("Killing", reason, { KillReason: STOPPED_BY_NODE, Details: { kill_reason: reason } });
}

export const leaseExpired = event("Killing", "The singleton's lease is about to expire. Force killing");

export function allocationUnhealthy(reason: string, check?: CheckResult): TaskEventFactory {
  return event("Alloc Unhealthy", reason, { Message: reason, Details: { message: reason, ...detailsOf(check) } });
}

export function checkFailing(check: CheckResult): TaskEventFactory {
  const text = `Stopped before service ${JSON.stringify(check.Service)} had passed its checks`;
  return event("Check Failing", text, { Details: detailsOf(check) });
}

/** The results of checks end with their task, so an event keeps the answer that caused it. Both need `read-job`. */
function detailsOf(check: CheckResult | undefined): Record<string, string> {
  if (check === undefined) return {};
  return {
    check_name: check.Check,
    check_service: check.Service,
    check_task: check.Task ?? "",
    check_status: String(check.StatusCode ?? 0),
    check_output: check.Output.slice(0, ANSWER_MAX).toWellFormed(),
  };
}

export const killed = event("Killed", "Task successfully killed");

export const leaderDead = event("Leader Task Dead", "Leader Task in Group dead");

export const mainTasksDead = event("Main Tasks Dead", "Main tasks in the group died");

export function siblingFailed(task: string): TaskEventFactory {
  return event("Sibling Task Failed", `Task's sibling "${task}" failed`, {
    FailedSibling: task,
    Details: { failed_sibling: task },
  });
}
