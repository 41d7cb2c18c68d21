// Mutants of the state machine: deliberate bugs that the simulator's checks must catch. Each wraps the real `apply`.
import { type Command, Entry } from "@steppe/proto";
import { apply, type State } from "@steppe/state";
import type { Parts } from "../world/parts.ts";

type Apply = Parts["apply"];

/** Returns an `apply` that first passes each command through `change`. The caller's entry is not modified. */
function withCommands(change: (state: State, command: Command, index: number) => Command): Apply {
  return (state, index, entry) => {
    const Commands = Entry.decode(Entry.encode(entry).finish()).Commands;
    return apply(state, index, { ...entry, Commands: Commands.map((command) => change(state, command, index)) });
  };
}

/** A retried request is applied again, as if it were new. */
export const skipDeduplication: Apply = withCommands((state, command, index) =>
  state.outcomeOf(command.RequestID) === undefined
    ? command
    : { ...command, RequestID: `${command.RequestID}#${index}` },
);

/** The region never gets a time of its own, so the fastest wall clock sets it. */
export const believeAnyClock: Apply = withCommands((_, command) =>
  command.Kind?.$case === "StepTime" ? { ...command, Kind: { $case: "Barrier", value: { Keys: undefined } } } : command,
);

/** A leader's commands are applied even after its term has ended. */
export const ignoreFencing: Apply = (state, index, entry) => {
  const { lease } = state;
  const isClaim = entry.Commands.some(({ Kind }) => Kind?.$case === "ClaimLease" || Kind?.$case === "ReleaseLease");
  if (lease === undefined || isClaim) return apply(state, index, entry);
  state.lease = { ...lease, Expires: Number.POSITIVE_INFINITY };
  const fenced = withCommands((_, command) => {
    const value = command.Kind?.value as { Term?: number } | undefined;
    if (value?.Term) value.Term = lease.Term;
    return command;
  })(state, index, entry);
  state.lease = lease;
  return fenced;
};

/** Plans are committed without checking the nodes' free capacity. */
export const dropPlanCheck: Apply = (state, index, entry) => {
  if (!entry.Commands.some(({ Kind }) => Kind?.$case === "ApplyPlan")) return apply(state, index, entry);
  const columns = [state.nodes.cpu, state.nodes.memory, state.nodes.disk] as Float64Array[];
  const before = columns.map((column) => column.slice());
  for (const column of columns) column.fill(1e12);
  try {
    return apply(state, index, entry);
  } finally {
    columns.forEach((column, i) => {
      column.set(before[i] as Float64Array);
    });
  }
};

/** The leader's broker is not notified of blocked evaluations. */
export const forgetBlocked: Apply = (state, index, entry) => {
  const applied = apply(state, index, entry);
  for (const [id, { Status }] of applied.changes.evaluations) {
    if (Status === "blocked") applied.changes.evaluations.delete(id);
  }
  return applied;
};

/** A periodic launch does not record its scheduled time. */
export const forgetTick: Apply = (state, index, entry) => {
  const before = new Map([...state.jobs.byKey.values()].map((job) => [job, job.lastLaunch]));
  const launches = entry.Commands.some(({ Kind }) => Kind?.$case === "LaunchPeriodic");
  const applied = apply(state, index, entry);
  if (launches) for (const [job, lastLaunch] of before) job.lastLaunch = lastLaunch;
  return applied;
};

/** Job changes in every third entry wake no blocking query. */
export const loseWakeUp: Apply = (state, index, entry) => {
  const applied = apply(state, index, entry);
  if (index % 3 === 0) applied.changes.jobs.clear();
  return applied;
};

/** A stopping allocation is not marked lost when its node goes down, as before log version 13. */
export const keepAbandoned: Apply = (state, index, entry) => {
  const { logVersion } = state;
  const isOfNodes = entry.Commands.every(({ Kind }) => Kind?.$case === "UpdateNodeStatus");
  if (!isOfNodes) return apply(state, index, entry);
  state.logVersion = Math.min(logVersion, 12);
  const applied = apply(state, index, entry);
  state.logVersion = logVersion;
  return applied;
};

/** A memory leak: `checkedAt`, a map by service name, keeps the entries of deleted services. */
export const keepServiceNames: Apply = (state, index, entry) => {
  const applied = apply(state, index, entry);
  for (const key of applied.changes.services) state.services.checkedAt.set(key, index);
  return applied;
};

/** Some plans lose their placements, although their evaluations complete. */
export const losePlacements: Apply = withCommands((_, command, index) => {
  if (command.Kind?.$case === "ApplyPlan" && index % 4 === 0) command.Kind.value.Placements = [];
  return command;
});
