// Something that a user does, and how it is timed.
import { median } from "../scenario.ts";
import { type Api, countBytes, encode } from "./site.ts";
import type { State } from "./state.ts";

const ROUTE_CALLS = 21;
const COMMAND_CALLS = 7;
const CALLS_MIN = 5;
/** For each side, with its preparations. No further round of calls begins after it. */
const BUDGET_MS = 1_000;

/** Resolves with the size of the answer in bytes. */
export type Timed = () => Promise<number>;

export interface Operation<S = State> {
  /** The route, with one of its HTTP methods, or the command. */
  readonly covers: string;
  readonly title: string;
  readonly calls: number;
  /** Makes ready the `n`th call. That is not timed. */
  prepare(state: S, n: number): Promise<Timed>;
}

export interface Timing {
  readonly firstMs: number;
  readonly medianMs: number;
  readonly bytes: number;
}

export interface Request {
  readonly id?: string;
  readonly query?: string;
  readonly body?: unknown;
}

type Prepare<S, T> = (state: S, n: number) => T | Promise<T>;

/** `title` is the route, and after a comma what sets this use of it apart. */
export function custom<S = State>(title: string, prepare: Prepare<S, Timed>, calls = ROUTE_CALLS): Operation<S> {
  return { covers: title.split(",")[0] as string, title, calls, prepare: async (state, n) => prepare(state, n) };
}

export function route<S extends { readonly site: Api } = State>(
  title: string,
  prepare: Prepare<S, Request> = () => ({}),
  calls?: number,
): Operation<S> {
  const [method = "", pattern = ""] = title.split(/[ ,]/);
  const timed = async (state: S, n: number): Promise<Timed> => {
    const { id = "", query, body } = await prepare(state, n);
    const [path, bytes] = [pattern.replace("{id}", id) + (query ? `?${query}` : ""), encode(body)];
    return async () => countBytes(await state.site.open(method, path, bytes));
  };
  return custom(title, timed, calls);
}

/** `prepare` gives the arguments after the command, separated by spaces. */
export function command(title: string, prepare: Prepare<State, string> = () => "", exitCodes?: number[]): Operation {
  const timed = async (state: State, n: number): Promise<Timed> => {
    const args = `${title.split(",")[0]} ${await prepare(state, n)}`.trim().split(" ");
    return () => state.site.run(args, exitCodes);
  };
  return custom(title, timed, COMMAND_CALLS);
}

/**
 * Times the operations call by call in turns, so that a change in the machine's speed hits all alike. Each has the
 * first turn equally often.
 */
export async function timeInTurns<S>(sides: readonly (readonly [Operation<S>, S])[]): Promise<Timing[]> {
  const all = sides.map(([operation, state]) => ({ operation, state, times: [] as number[], sizes: [] as number[] }));
  const calls = Math.min(...sides.map(([operation]) => operation.calls));
  const endMs = performance.now() + BUDGET_MS * sides.length;
  for (let n = 0; n < calls && (n < CALLS_MIN || performance.now() < endMs); n++) {
    const first = n % all.length;
    for (const { operation, state, times, sizes } of [...all.slice(first), ...all.slice(0, first)]) {
      const call = await operation.prepare(state, n);
      const from = performance.now();
      sizes.push(await call());
      times.push(performance.now() - from);
    }
  }
  return all.map(({ times, sizes }) => ({
    firstMs: times[0] as number,
    medianMs: median(times).median,
    bytes: median(sizes).median,
  }));
}
