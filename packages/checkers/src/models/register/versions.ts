// Some registers report a version, which every write raises. Versions reveal stale reads that repeated values hide.
import { firstOf } from "../../wording.ts";
import { type Anomaly, deadlineOf, groupBy, witnessOf } from "../judgement.ts";
import { describe, type RegisterOperation, seenBy, writtenBy } from "./operation.ts";

type Versioned = RegisterOperation & { readonly call: { readonly version: number | bigint } };
type Conflict = readonly [text: string, ...operations: Versioned[]];

/** `operations` are sorted by start, and none failed. */
export function checkVersions(operations: readonly RegisterOperation[]): Anomaly[] {
  const versioned = operations.filter(isVersioned);
  if (versioned.length === 0) return [];
  const unversioned = new Set<unknown>(operations.filter((it) => !isVersioned(it)).map(writtenBy));
  const conflicts = [...againstTime(versioned), ...againstValues(versioned, unversioned)];
  return conflicts.slice(0, 1).map(([text, ...witness]) => ({
    kind: "wrong version",
    text: `${text}${firstOf(conflicts.length, "such case")}`,
    witness: witnessOf(witness, (it) => `${describe(it)}, with version ${it.call.version}`),
  }));
}

function isVersioned(operation: RegisterOperation): operation is Versioned {
  return "version" in operation.call && operation.outcome === "ok";
}

function* againstTime(operations: readonly Versioned[]): Generator<Conflict> {
  const byEnd = operations.toSorted((a, b) => deadlineOf(a) - deadlineOf(b));
  let newest: Versioned | undefined;
  let ended = 0;
  for (const operation of operations) {
    for (let it = byEnd[ended]; it !== undefined && deadlineOf(it) < operation.start; it = byEnd[++ended])
      if (newest === undefined || it.call.version > newest.call.version) newest = it;
    if (newest === undefined || operation.call.version > newest.call.version) continue;
    if (operation.call.version < newest.call.version) yield ["The version went back", newest, operation];
    else if (operation.call.op !== "read") yield ["A write did not raise the version", newest, operation];
  }
}

/** `unversioned` has the values of the writes whose version is unknown. */
function* againstValues(operations: readonly Versioned[], unversioned: ReadonlySet<unknown>): Generator<Conflict> {
  const stateOf = (it: Versioned): unknown => writtenBy(it) ?? seenBy(it);
  const byVersion = groupBy(operations, ({ call }) => BigInt(call.version));
  for (const [version, group] of byVersion) {
    const first = group[0] as Versioned;
    const [write, rival] = group.filter(({ call }) => call.op !== "read");
    const other = group.find((it) => stateOf(it) !== stateOf(first));
    const previous = byVersion.get(version - 1n)?.[0];
    if (write && rival) yield ["Two writes got the same version", write, rival];
    else if (other) yield ["One version had two values", first, other];
    else if (write?.call.op === "cas" && previous && stateOf(previous) !== seenBy(write))
      yield ["A cas found a value that the previous version did not have", previous, write];
    else if (!write && stateOf(first) !== null && !unversioned.has(stateOf(first)))
      yield ["A read returned a version that no write of its value got", first];
  }
}
