import { MILLISECOND } from "@steppe/model";
import type {
  ExpireVariableLocks,
  LockVariable,
  MergeVariable,
  Outcome,
  Variable,
  VariableLock,
  WriteVariable,
} from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import { isNewer, mergeVersions, namedAt, nextVersion, replicatesTo } from "../variable-versions.ts";
import { termPassed } from "./lease.ts";
import { lacksRootKey } from "./root-keys.ts";

/**
 * Writes or deletes a variable. With `CheckIndex`, the write is a check-and-set on `ModifyIndex`. Only the lock's
 * holder can change a locked variable. A write that names no regions keeps the variable's regions.
 */
export function writeVariable(state: State, step: Step, command: WriteVariable): Outcome {
  const given = command.Variable;
  if (given === undefined) return refuse(step, "invalid", "variable must be specified");
  if (state.namespaces.get(given.Namespace) === undefined) return noNamespace(step, given);
  if (lacksRootKey(state, given)) return noRootKey(step);
  const before = state.variables.get(given.Namespace, given.Path);
  const named = given.Regions.length > 0 ? given.Regions : (before?.Regions ?? []);
  const Regions = command.Delete ? [] : named;
  const isReplicated = Regions.length > 1 || isReplica(before);
  if (isReplicated && command.Origin === "")
    return refuse(step, "permission-denied", "a global token is required for other regions: Permission denied");
  if (command.CheckIndex && (before?.ModifyIndex ?? 0) !== command.ModifyIndex) return done(step, { Conflict: true });
  if (before?.Lock !== undefined && before.Lock.ID !== given.Lock?.ID) return done(step, { Conflict: true });
  if (isReplicated) {
    const { Namespace, Path } = given;
    const Time = Math.max(millisecondsOf(step.time), command.After + 1);
    const write = { Namespace, Path, Time, ID: step.mint(), Origin: command.Origin, Regions };
    state.variables.putVersion(nextVersion(state.variables.version(Namespace, Path), write));
  }
  // A variable that names only this region is stored as a local variable, without regions.
  if (!command.Delete)
    state.putVariable(step, written({ ...given, Regions: Regions.length > 1 ? Regions : [] }, before, step));
  else if (before !== undefined) state.removeVariable(step, before);
  return done(step);
}

/** Applies another region's version if it is newer. A local lock does not delay the merge, and survives updates. */
export function mergeVariable(state: State, step: Step, command: MergeVariable): Outcome {
  const { Region, Version, Variable: given, Repair } = command;
  if (Version === undefined) return refuse(step, "invalid", "version must be specified");
  const held = state.variables.version(Version.Namespace, Version.Path);
  const before = state.variables.get(Version.Namespace, Version.Path);
  if (isNewer(Version, held) || (Repair && Version.ID === held?.ID)) {
    if (replicatesTo(Version, Region)) {
      if (given === undefined) return refuse(step, "invalid", "variable must be specified");
      if (state.namespaces.get(given.Namespace) === undefined) return noNamespace(step, given);
      if (lacksRootKey(state, given)) return noRootKey(step);
      state.putVariable(step, written({ ...given, Regions: Version.Regions }, before, step));
    } else if (before !== undefined && Version.Regions.includes(Region)) {
      // The version names only this region, which therefore wrote it and was then restored to an earlier state.
      state.putVariable(step, written({ ...before, Regions: [], RegionsItem: "" }, before, step));
    } else if (before !== undefined) {
      // Delete a replicated variable. Delete a local one only if a version this region missed would have replaced it.
      const named = namedAt(Version, Region);
      const wasReplaced = named > namedAt(held, Region) && named >= millisecondsOf(before.ModifyTime);
      if (isReplica(before) || wasReplaced) state.removeVariable(step, before);
    }
  }
  state.variables.putVersion(mergeVersions(held, Version));
  return done(step);
}

function isReplica(variable: Variable | undefined): boolean {
  return variable !== undefined && variable.Regions.length > 0;
}

function millisecondsOf(ns: number): number {
  return Math.floor(ns / MILLISECOND);
}

/**
 * Acquires, renews or releases a variable's lock. Acquiring needs an unlocked variable whose lock delay has passed.
 * Renewing and releasing need the lock's ID. All times are log times, so every replica decides the same.
 */
export function lockVariable(state: State, step: Step, command: LockVariable): Outcome {
  const given = command.Variable;
  if (given?.Lock === undefined) return refuse(step, "invalid", "missing lock information");
  if (state.namespaces.get(given.Namespace) === undefined) return noNamespace(step, given);
  if (lacksRootKey(state, given)) return noRootKey(step);
  const before = state.variables.get(given.Namespace, given.Path);
  if (command.CheckIndex && (before?.ModifyIndex ?? 0) !== command.ModifyIndex) return done(step, { Conflict: true });
  if (command.Operation === "acquire") return acquire(state, step, given, given.Lock, before);
  if (before === undefined) return refuse(step, "not-found", "variable doesn't exist");
  if (before.Lock === undefined) return refuse(step, "invalid", "attempt to operate over an unlocked variable");
  if (before.Lock.ID !== given.Lock.ID) return done(step, { Conflict: true });
  if (command.Operation === "renew") {
    const Lock = { ...before.Lock, Expires: step.time + before.Lock.TTL };
    // A renewal keeps `ModifyIndex`, so that it neither fails the holder's check-and-set nor wakes blocking queries.
    const modified = !logSupports(state.logVersion, "lockTerms") && { ModifyIndex: step.index, ModifyTime: step.time };
    state.putVariable(step, { ...before, Lock, ...modified });
  } else state.putVariable(step, unlocked(before, step, 0));
  return done(step);
}

function acquire(
  state: State,
  step: Step,
  given: Variable,
  { ID, TTL, LockDelay }: VariableLock,
  before: Variable | undefined,
): Outcome {
  const held = before?.Lock;
  // The current holder may acquire again, to retry after a lost response.
  if (held !== undefined && held.ID !== ID) return done(step, { Conflict: true });
  if (before !== undefined && before.LockDelayUntil > step.time) return done(step, { Conflict: true });
  const times = { TTL, LockDelay, Expires: step.time + TTL };
  const Lock = logSupports(state.logVersion, "lockTerms")
    ? { ID: ID || step.mint(), ...times }
    : (held ?? { ID: step.mint(), ...times });
  // A lock is local to this region, so acquiring it must not change the items of a replicated variable.
  const keepsItems = before !== undefined && (Object.keys(given.Items).length === 0 || isReplica(before));
  state.putVariable(step, { ...written(keepsItems ? before : given, before, step), Lock, LockDelayUntil: 0 });
  return done(step);
}

/** A later time would not fit an int64, and the variable could be neither hashed nor put into a snapshot. */
const TIME_MAX = 2 ** 63 - 1024;

/** Releases the locks that have expired in log time, and starts their lock delay. */
export function expireVariableLocks(state: State, step: Step, { Term, Locks }: ExpireVariableLocks): Outcome {
  if (termPassed(state, Term)) return refuse(step, "stale-term", `term ${Term} has passed`);
  let removed = 0;
  for (const { Namespace, Path, LockID } of Locks) {
    const held = state.variables.get(Namespace, Path);
    if (held?.Lock === undefined || held.Lock.ID !== LockID || held.Lock.Expires > step.time) continue;
    state.putVariable(step, unlocked(held, step, Math.min(step.time + held.Lock.LockDelay, TIME_MAX)));
    removed += 1;
  }
  return done(step, { Removed: removed });
}

function unlocked(held: Variable, step: Step, LockDelayUntil: number): Variable {
  return { ...held, Lock: undefined, LockDelayUntil, ModifyIndex: step.index, ModifyTime: step.time };
}

function written(given: Variable, before: Variable | undefined, step: Step): Variable {
  const created = { CreateIndex: before?.CreateIndex ?? step.index, CreateTime: before?.CreateTime ?? step.time };
  const lock = { Lock: before?.Lock, LockDelayUntil: before?.LockDelayUntil ?? 0 };
  return { ...given, ...created, ...lock, ModifyIndex: step.index, ModifyTime: step.time };
}

function noRootKey(step: Step): Outcome {
  return refuse(step, "refused", "the root key was removed while the variable was being written; write it again");
}

function noNamespace(step: Step, { Namespace }: Variable): Outcome {
  return refuse(step, "refused", `nonexistent namespace "${Namespace}"`);
}
