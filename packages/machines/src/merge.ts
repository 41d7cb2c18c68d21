// How two copies of a roster entry combine. Merging is commutative, associative and idempotent, so servers agree
// whatever the order in which they hear of changes. Nothing undoes a removal, a revocation or a use. Pure.
import { type JoinToken, Machine, type RosterRecord } from "@steppe/proto";

export type Entry = NonNullable<RosterRecord["Kind"]>;

export function keyOf(entry: Entry): string {
  if (entry.$case === "Installation") return "installation";
  return entry.$case === "Machine" ? `machine ${entry.value.ID}` : `token ${entry.value.Hash}`;
}

/** Both have the same `keyOf`. The installation never changes. */
export function merge(one: Entry, other: Entry): Entry {
  if (one.$case === "Machine" && other.$case === "Machine")
    return { $case: "Machine", value: mergeMachines(one.value, other.value) };
  if (one.$case === "Token" && other.$case === "Token")
    return { $case: "Token", value: mergeTokens(one.value, other.value) };
  return one;
}

function mergeMachines(one: Machine, other: Machine): Machine {
  // Two servers admit the same machine if it repeats a join whose answer was lost.
  const bytesOf = (machine: Machine) => Machine.encode({ ...machine, RemoveTime: 0 }).finish();
  const order = one.Version - other.Version || Buffer.compare(bytesOf(one), bytesOf(other));
  return { ...(order >= 0 ? one : other), RemoveTime: Math.max(one.RemoveTime, other.RemoveTime) };
}

function mergeTokens(one: JoinToken, other: JoinToken): JoinToken {
  const UsedBy = [...new Set([...one.UsedBy, ...other.UsedBy])].sort();
  return { ...one, UsedBy, RevokeTime: Math.max(one.RevokeTime, other.RevokeTime) };
}
