// What can be found without a search when values repeat: an operation saw a value that no write can have stored, or
// that had been overwritten since all writes that can. So these are reported however hard the rest of the history is.
import { deadlineOf } from "../judgement.ts";
import { type Finding, findOverwrite, staleKind } from "./findings.ts";
import { changesState, type RegisterOperation, type State, seenBy, writtenBy } from "./operation.ts";

/** `operations` are sorted by start, and none failed or is a mismatch. */
export function checkSources(operations: readonly RegisterOperation[]): Finding[] {
  const writes = operations.filter(changesState);
  const firstEndFrom = writes.map(deadlineOf);
  for (let n = writes.length - 2; n >= 0; n--) {
    firstEndFrom[n] = Math.min(firstEndFrom[n] ?? Infinity, firstEndFrom[n + 1] ?? Infinity);
  }
  const observers = operations.filter((it) => it.outcome === "ok" && it.call.op !== "write");
  // For each value, the last deadline among the writes that have started.
  const deadlines = new Map<State | undefined, number>([[null, -Infinity]]);
  const findings: Finding[] = [];
  let started = 0;
  for (const operation of observers.sort((a, b) => deadlineOf(a) - deadlineOf(b))) {
    for (let it = writes[started]; it !== undefined && it.start <= deadlineOf(operation); it = writes[++started]) {
      deadlines.set(writtenBy(it), Math.max(deadlines.get(writtenBy(it)) ?? -Infinity, deadlineOf(it)));
    }
    const storedByMs = deadlines.get(seenBy(operation));
    if (storedByMs === undefined) {
      findings.push({ kind: "never written", operation, context: () => [] });
    } else if ((firstEndFrom[firstAfter(writes, storedByMs)] ?? Infinity) < operation.start) {
      findings.push({
        kind: staleKind(operation),
        operation,
        context: () => findOverwrite(operation, operations) ?? [],
      });
    }
  }
  return findings;
}

/** The position of the first operation that started after the time. */
function firstAfter(operations: readonly RegisterOperation[], ms: number): number {
  let [low, high] = [0, operations.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((operations[middle]?.start ?? Infinity) > ms) high = middle;
    else low = middle + 1;
  }
  return low;
}
