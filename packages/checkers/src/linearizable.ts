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
    const { kind, longest } = search(all, model, stepsMax);
    if (kind === "linearizable") return [];
    const linearized = new Set(longest.flatMap((n) => all[n] ?? []));
    const operations = all.filter((it) => it.outcome === "ok" && !linearized.has(it));
    const listed = operations.slice(0, LISTED_OPERATIONS_MAX).map((it) => `\n  ${JSON.stringify(it)}`);
    const text = `${key} is ${kind}: ${linearized.size} operations have a valid order, but not${listed.join("")}`;
    return [{ kind, text, operations, key, linearized: [...linearized] }];
  });
}

/** Depth first, over operations sorted by their start. `longest` holds positions in `operations`. */
function search<State, Call, Result>(
  operations: readonly Operation<Call, Result>[],
  model: Model<State, Call, Result>,
  stepsMax: number,
): { kind: LinearizabilityViolation["kind"] | "linearizable"; longest: number[] } {
  const head = eventList(operations);
  const placed = new PlacedSet(operations.length);
  const visited = new Set<string>();
  /** The operations placed so far, each with the state before it. */
  const path: { readonly invocation: Event; readonly state: State }[] = [];
  let longest: number[] = [];
  let state = model.initial;
  let remaining = operations.filter(({ outcome }) => outcome === "ok").length;
  let event = head.next;

  /** Places the operation next, unless its result is impossible here or that configuration was visited before. */
  const tryPlacing = (invocation: Event): boolean => {
    const { call, outcome, result } = operations[invocation.operation] as Operation<Call, Result>;
    const next = model.step(state, call, outcome === "ok" ? result : undefined);
    if (next === undefined) return false;
    placed.add(invocation.operation);
    const configuration = `${placed.identity()} ${model.identity(next)}`;
    if (visited.has(configuration)) {
      placed.remove(invocation.operation);
      return false;
    }
    visited.add(configuration);
    path.push({ invocation, state });
    state = next;
    if (invocation.response !== undefined) remaining -= 1;
    unlink(invocation);
    return true;
  };

  for (let steps = 0; remaining > 0; steps++) {
    if (steps > stepsMax) return { kind: "undecided", longest };
    if (event.isInvocation) {
      event = tryPlacing(event) ? head.next : event.next;
      continue;
    }
    // An operation has returned without having been placed, so backtrack.
    if (path.length > longest.length) longest = path.map(({ invocation }) => invocation.operation);
    const last = path.pop();
    if (last === undefined) return { kind: "not linearizable", longest };
    state = last.state;
    if (last.invocation.response !== undefined) remaining += 1;
    placed.remove(last.invocation.operation);
    relink(last.invocation);
    event = last.invocation.next;
  }
  return { kind: "linearizable", longest };
}

/** A set of positions. It is mostly a prefix of all positions, which keeps its identity short. */
class PlacedSet {
  readonly #has: Uint8Array;
  /** All positions below this one are in the set. */
  #prefix = 0;

  constructor(size: number) {
    this.#has = new Uint8Array(size);
  }

  add(position: number): void {
    this.#has[position] = 1;
    while (this.#has[this.#prefix] === 1) this.#prefix += 1;
  }

  remove(position: number): void {
    this.#has[position] = 0;
    this.#prefix = Math.min(this.#prefix, position);
  }

  identity(): string {
    let identity = String(this.#prefix);
    const last = this.#has.lastIndexOf(1);
    for (let n = this.#prefix + 1; n <= last; n++) if (this.#has[n] === 1) identity += `,${n}`;
    return identity;
  }
}

/** An invocation or a response, in a circular list that is ordered by time. */
class Event {
  readonly operation: number;
  readonly isInvocation: boolean;
  /** Of an invocation whose outcome is `ok`. */
  response: Event | undefined;
  previous: Event = this;
  next: Event = this;

  constructor(operation: number, isInvocation: boolean) {
    this.operation = operation;
    this.isInvocation = isInvocation;
  }
}

/** Returns the list's sentinel. */
function eventList(operations: readonly Operation[]): Event {
  const events = operations.flatMap(({ start, end = Infinity, outcome }, n): [number, Event][] => {
    const invocation = new Event(n, true);
    if (outcome !== "ok") return [[start, invocation]];
    invocation.response = new Event(n, false);
    return [
      [start, invocation],
      [end, invocation.response],
    ];
  });
  // At equal times invocations come first, since operations that touch may have overlapped.
  events.sort(([timeA, a], [timeB, b]) => timeA - timeB || Number(b.isInvocation) - Number(a.isInvocation));
  const head = new Event(-1, false);
  for (const [, event] of events) {
    event.previous = head.previous;
    event.next = head;
    link(event);
  }
  return head;
}

function link(event: Event): void {
  event.previous.next = event;
  event.next.previous = event;
}

/** Takes an operation's events out of the list. They keep their own pointers, for `relink`. */
function unlink(invocation: Event): void {
  for (const event of invocation.response === undefined ? [invocation] : [invocation, invocation.response]) {
    event.previous.next = event.next;
    event.next.previous = event.previous;
  }
}

/** Undoes the latest `unlink`. */
function relink(invocation: Event): void {
  if (invocation.response !== undefined) link(invocation.response);
  link(invocation);
}
