// Optimistic commands: those that a server has checked against its replica without catching up with the log first.
import type { Command } from "@steppe/proto";
import type { TableName } from "./changes.ts";
import type { StateView } from "./view.ts";

type Kind = NonNullable<Command["Kind"]>;
type Optimistic = Extract<Kind, { $case: "RegisterJob" | "WriteVariable" }>;

/**
 * What the checks of any write may read. These tables change rarely, so any change in them counts. `read-index.test.ts`
 * of the `api` package fails if a check reads another.
 */
export const RULES: readonly TableName[] = ["acl", "namespaces", "node-pools", "operator", "root-keys"];

function mayBeOptimistic(kind: Kind | undefined): kind is Optimistic {
  return kind?.$case === "RegisterJob" || kind?.$case === "WriteVariable";
}

/** The command, on condition that what its checks read is still as it was at `ReadIndex`. */
export function withReadIndex(kind: Kind, ReadIndex: number): Kind {
  if (!mayBeOptimistic(kind)) throw new Error(`${kind.$case} cannot be written optimistically`);
  return { ...kind, value: { ...kind.value, ReadIndex } } as Optimistic;
}

export function readIndexOf(kind: Kind | undefined): number | undefined {
  return mayBeOptimistic(kind) ? kind.value.ReadIndex : undefined;
}

/**
 * Whether something that the command's checks read has changed since. Once true, this must stay true: the log may hold a
 * duplicate of the command, which must not take effect beside the repeated write.
 */
export function isStaleRead(state: StateView, kind: Kind | undefined): boolean {
  if (!mayBeOptimistic(kind) || kind.value.ReadIndex === undefined) return false;
  const { ReadIndex } = kind.value;
  const { indexes, jobs, variables } = state;
  if (RULES.some((table) => indexes.changedAt(table) > ReadIndex)) return true;
  if (kind.$case === "WriteVariable") {
    // The checks only assume that the variable has never been replicated. Its version outlives it.
    const { Namespace = "", Path = "" } = kind.value.Variable ?? {};
    return variables.version(Namespace, Path) !== undefined;
  }
  const { Namespace = "", ID = "" } = kind.value.Job ?? {};
  return (jobs.get(Namespace, ID)?.job.JobModifyIndex ?? indexes.deletedAt("jobs")) > ReadIndex;
}
