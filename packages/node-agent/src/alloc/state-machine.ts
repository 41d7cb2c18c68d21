// The life of an allocation on its node: a state and an event give the next state and the effects to perform. Pure.
//
//   active ──▶ stopping: shutdown delay, leader, other tasks, sidecars, then poststop tasks run ──▶ ended
//      └──────────────────────────── all tasks exit by themselves ─────────────────────────────────▶
//
// 1. An allocation begins to stop on request, or when one task's end takes the other tasks along (`groupEnd`).
// 2. A requested stop runs the `prekill` hooks once, before the shutdown delay and before any task is killed.
// 3. While an allocation stops, only its poststop tasks start.
// 4. `postrun` happens once, after the `commit` that reports every task as dead.
// 5. Any phase can become `detached`, when the agent exits and leaves the tasks running. No effect follows that.
import type { GroupEnd } from "@steppe/model";
import * as taskEvents from "../task/events.ts";
import { killWaves, nextStep, type TaskStanding } from "./lifecycle.ts";

/** The task event that says why a task is killed. A stop by the servers has none. */
export type KillReason = taskEvents.TaskEventFactory | undefined;

/**
 * A reason for which no task may start yet:
 * - `initializing`: the prerun hooks are running, or tasks are being recovered. Nothing is reported either.
 * - `unconfirmed`: the allocation was restored from disk, and the servers may have replaced it meanwhile.
 * - `restart`: all tasks are being restarted, and a main task has to wait for its prestart tasks again.
 */
export type Hold = "initializing" | "unconfirmed" | "restart";

interface Stopping {
  readonly kind: "stopping";
  readonly cause: "request" | "group-end";
  readonly reason: KillReason;
  /** The names of the tasks that were killed so far. Undefined until the group's shutdown delay has passed. */
  readonly killed: readonly string[] | undefined;
}

export interface AllocState {
  readonly phase: Stopping | { readonly kind: "active" | "ended" | "detached" };
  /** Restarts that overlap have one entry each. */
  readonly holds: readonly Hold[];
}

export type AllocEvent =
  /** A task's state has changed, or the state of a hook. */
  | { readonly kind: "changed" }
  | { readonly kind: "hold" | "lift"; readonly hold: Hold }
  | { readonly kind: "stop"; readonly reason: KillReason; readonly skipsPoststop?: boolean }
  /** Kills all tasks at once and without delays, poststop tasks too. */
  | { readonly kind: "kill-now"; readonly reason: KillReason }
  | { readonly kind: "delay-elapsed" }
  | { readonly kind: "detach" };

export type Effect =
  | { readonly kind: "start"; readonly task: string }
  | { readonly kind: "emit"; readonly task: string; readonly event: taskEvents.TaskEventFactory }
  | { readonly kind: "kill" | "kill-now"; readonly task: string; readonly reason: KillReason }
  /** Asks for `delay-elapsed`. */
  | { readonly kind: "delay"; readonly ms: number }
  | { readonly kind: "prekill"; readonly reason: KillReason }
  /** `commit` runs the `changed` hooks, stores the allocation, and reports its status. */
  | { readonly kind: "commit" | "postrun" | "detach" };

/** The facts that the runner supplies with each event. */
export interface Observed {
  readonly tasks: readonly TaskStanding[];
  /** The group's `shutdown_delay`, or 0 if the stop is to skip the delay. */
  readonly shutdownDelayMs: number;
}

export type Transition = readonly [AllocState, ...Effect[]];

export const INITIAL_STATE: AllocState = { phase: { kind: "active" }, holds: ["initializing"] };

export function transition(state: AllocState, event: AllocEvent, observed: Observed): Transition {
  const { phase, holds } = state;
  if (phase.kind === "detached") return [state];
  switch (event.kind) {
    case "changed":
      return advance(state, observed);
    case "hold":
      return [{ phase, holds: [...holds, event.hold] }];
    case "lift": {
      if (!holds.includes(event.hold)) return [state];
      const lifted = { phase, holds: holds.toSpliced(holds.indexOf(event.hold), 1) };
      return phase.kind === "ended" ? [lifted] : advance(lifted, observed);
    }
    case "stop":
      return stop(state, event.reason, event.skipsPoststop === true, observed);
    case "kill-now":
      return killNow(state, event.reason, observed);
    case "delay-elapsed":
      return phase.kind === "stopping" ? killNextWave(state, phase, observed) : [state];
    case "detach":
      return [{ holds, phase: { kind: "detached" } }, { kind: "detach" }];
  }
}

function advance(state: AllocState, observed: Observed): Transition {
  if (state.holds.includes("initializing")) return [state];
  if (state.phase.kind === "ended") return [state, { kind: "commit" }];
  if (observed.tasks.every((it) => it.state.State === "dead"))
    return [{ ...state, phase: { kind: "ended" } }, { kind: "commit" }, { kind: "postrun" }];
  return [...killsDue(state, observed), ...startsDue(state, observed), { kind: "commit" }];
}

function startsDue(state: AllocState, { tasks }: Observed): Effect[] {
  const mayStart = (name: string): boolean =>
    isStopRequested(state) ? poststopTasks(tasks).includes(name) : state.holds.length === 0;
  const names = nextStep(tasks).release.filter(mayStart);
  return names.map((task) => ({ kind: "start", task }));
}

function killsDue(state: AllocState, observed: Observed): Transition {
  const { phase } = state;
  if (phase.kind === "stopping") return phase.killed === undefined ? [state] : killNextWave(state, phase, observed);
  const { kill } = nextStep(observed.tasks);
  if (kill === undefined) return [state];
  const [next, ...effects] = beginStopping(state, "group-end", undefined, observed);
  return [next, ...kill.names.map((task): Effect => ({ kind: "emit", task, event: eventOf(kill.cause) })), ...effects];
}

function stop(state: AllocState, reason: KillReason, skipsPoststop: boolean, observed: Observed): Transition {
  if (state.phase.kind === "ended" || isStopRequested(state)) return [state];
  const skipped = skipsPoststop ? poststopTasks(observed.tasks) : [];
  const kills = skipped.map((task): Effect => ({ kind: "kill", task, reason }));
  const [next, ...effects] = beginStopping(state, "request", reason, observed);
  return [next, { kind: "prekill", reason }, ...kills, ...effects];
}

/** A request joins a stop that a task's end has begun: the shutdown delay does not start again. */
function beginStopping(
  state: AllocState,
  cause: Stopping["cause"],
  reason: KillReason,
  observed: Observed,
): Transition {
  const earlier = state.phase.kind === "stopping" ? state.phase : undefined;
  const phase: Stopping = { kind: "stopping", reason, killed: undefined, ...earlier, cause };
  if (observed.shutdownDelayMs <= 0) return killNextWave(state, phase, observed);
  return earlier
    ? [{ ...state, phase }]
    : [
        { ...state, phase },
        { kind: "delay", ms: observed.shutdownDelayMs },
      ];
}

/** Kills nothing while a task of the previous wave is still alive. */
function killNextWave(state: AllocState, phase: Stopping, { tasks }: Observed): Transition {
  const { killed = [], reason } = phase;
  const due = (killWaves(tasks)[0] ?? []).filter((name) => !killed.includes(name));
  const kills = due.map((task): Effect => ({ kind: "kill", task, reason }));
  return [{ ...state, phase: { ...phase, killed: [...killed, ...due] } }, ...kills];
}

function killNow(state: AllocState, reason: KillReason, { tasks }: Observed): Transition {
  if (state.phase.kind === "ended") return [state];
  const killed = tasks.map(({ task }) => task.Name);
  const prekill: Effect[] = isStopRequested(state) ? [] : [{ kind: "prekill", reason }];
  const kills = killed.map((task): Effect => ({ kind: "kill-now", task, reason }));
  return [{ ...state, phase: { kind: "stopping", cause: "request", reason, killed } }, ...prekill, ...kills];
}

function isStopRequested({ phase }: AllocState): boolean {
  return phase.kind === "stopping" && phase.cause === "request";
}

function poststopTasks(tasks: readonly TaskStanding[]): string[] {
  return tasks.flatMap(({ task }) => (task.Lifecycle?.Hook === "poststop" ? task.Name : []));
}

function eventOf(cause: GroupEnd): taskEvents.TaskEventFactory {
  switch (cause.kind) {
    case "sibling":
      return taskEvents.siblingFailed(cause.task);
    case "leader":
      return taskEvents.leaderDead;
    case "main-dead":
      return taskEvents.mainTasksDead;
  }
}
