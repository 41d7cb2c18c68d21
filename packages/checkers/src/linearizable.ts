// Searches for a sequential order of the operations that respects real time and explains every result: Wing and Gong's
// algorithm, with Lowe's cache of visited configurations. A history is linearizable if that of each key is.
//
// An `unknown` operation may be placed anywhere after its start, or left out. A `failed` one is always left out.
import type { Operation, Violation } from "./history.ts";

/** The sequential specification of an object. */
export interface Model<State, Call, Result> {
  readonly initial: State;
  /**
   * The state after the call, or undefined if the call cannot return this result in this state. An `unknown` call has
   * no result, and is assumed to take effect.
   */
  step(state: State, call: Call, result: Result | undefined): State | undefined;
  /** Equal for states that are equal, and only for those. */
  identity(state: State): string;
}

/** Its `operations` are the `ok` ones that are missing from `linearized`. */
export interface LinearizabilityViolation extends Violation {
  /** `undecided`: the search gave up after `stepsMax`. */
  readonly kind: "not linearizable" | "undecided";
  readonly key: string;
  /** The longest valid order that was found. */
  readonly linearized: readonly Operation[];
}

const STEPS_MAX = 5_000_000;
const LISTED_OPERATIONS_MAX = 6;

/** Returns one violation for each key whose operations could not be linearized. */
export function checkLinearizable<State, Call, Result>(
  history: readonly Operation<Call, Result>[],
  model: Model<State, Call, Result>,
  stepsMax: number = STEPS_MAX,
): LinearizabilityViolation[] {
  const byKey = new Map<string, Operation<Call, Result>[]>(history.map(({ key }) => [key, []]));
  for (const operation of history.toSorted((a, b) => a.start - b.start)) {
    if (operation.outcome !== "failed") byKey.get(operation.key)?.push(operation);
  }
  return [...byKey].flatMap(([key, all]) => {
    const failure = search(all, model, stepsMax);
    if (failure === undefined) return [];
    const linearized = new Set(failure.linearized);
    const operations = all.filter((it) => it.outcome === "ok" && !linearized.has(it));
    const listed = operations.slice(0, LISTED_OPERATIONS_MAX).map((it) => `\n  ${JSON.stringify(it)}`);
    const text = `${key} is ${failure.kind}: ${linearized.size} operations have a valid order, but not${listed.join("")}`;
    return [{ ...failure, text, operations, key }];
  });
}

/** The operations placed so far, last first. */
type Order = { readonly operation: Operation; readonly previous: Order } | undefined;

/** A node of the search. */
interface Configuration<State> {
  readonly order: Order;
  readonly state: State;
  /** Positions of the operations that may come next: they were invoked before any unplaced one returned. */
  readonly candidates: readonly number[];
  /** The first operation that is neither placed nor a candidate. */
  readonly uninvoked: number;
  /** How many of the candidates have been tried. */
  tried: number;
}

/** Depth first, over operations sorted by their start. Undefined if they are linearizable. */
function search<State, Call, Result>(
  operations: readonly Operation<Call, Result>[],
  model: Model<State, Call, Result>,
  stepsMax: number,
): Pick<LinearizabilityViolation, "kind" | "linearized"> | undefined {
  const returnOf = operations.map(({ outcome, end = Infinity }) => (outcome === "ok" ? end : Infinity));
  const firstReturn = (among: number[]): number =>
    among.reduce((min, n) => Math.min(min, returnOf[n] ?? min), Infinity);
  const configure = (state: State, candidates: number[], uninvoked: number, order?: Order): Configuration<State> => {
    // Operations that touch may have overlapped.
    for (let limit = firstReturn(candidates); (operations[uninvoked]?.start ?? NaN) <= limit; uninvoked++) {
      candidates.push(uninvoked);
      limit = Math.min(limit, returnOf[uninvoked] ?? limit);
    }
    return { state, order, candidates, uninvoked, tried: 0 };
  };
  const path = [configure(model.initial, [], 0)];
  const visited = new Set<string>();
  let deepest = { length: 1, order: undefined as Order };
  for (let steps = 0, last = path.at(-1); last !== undefined && steps <= stepsMax; steps++, last = path.at(-1)) {
    if (last.tried === 0 && last.candidates.every((n) => operations[n]?.outcome !== "ok")) return undefined;
    const operation = operations[last.candidates[last.tried++] ?? -1];
    if (operation === undefined) {
      path.pop();
      continue;
    }
    const state = model.step(last.state, operation.call, operation.outcome === "ok" ? operation.result : undefined);
    if (state === undefined) continue;
    const order = { operation, previous: last.order };
    const next = configure(state, last.candidates.toSpliced(last.tried - 1, 1), last.uninvoked, order);
    const identity = `${next.uninvoked} ${next.candidates} ${model.identity(state)}`;
    if (!visited.has(identity) && path.push(next) > deepest.length) deepest = { length: path.length, order };
    visited.add(identity);
  }
  const linearized: Operation[] = [];
  for (let it = deepest.order; it !== undefined; it = it.previous) linearized.push(it.operation);
  return { kind: path.length === 0 ? "not linearizable" : "undecided", linearized: linearized.reverse() };
}
