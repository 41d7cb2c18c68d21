// A history is the list of operations that clients performed. On disk it is JSON lines, in any order:
//
//   {"client":"c1","region":"eu","key":"web","call":{"op":"read"},"start":10.5,"end":12,"outcome":"ok","result":7}
//   {"client":"c2","key":"web","call":{"op":"write","value":8},"start":11,"outcome":"unknown","error":"timeout"}

/**
 * How an operation ended. `ok`: the system responded, if only to reject it by one of its rules, such as a compare-and-set.
 * `failed`: it certainly had no effect and never will, as when the connection was refused. `unknown`: anything else, such
 * as a timeout. It may then take effect at any time after its start, or never.
 */
export type Outcome = "ok" | "failed" | "unknown";

/** One call of one client, and how it ended. */
export interface Operation<Call = unknown, Result = unknown> {
  readonly client: string;
  /** The region that the client belongs to. Undefined for a client outside all regions. */
  readonly region?: string | undefined;
  /** The one object that the call concerns. */
  readonly key: string;
  readonly call: Call;
  /** When the call was invoked, in milliseconds. A history has one clock. */
  readonly start: number;
  /** When the response arrived or the client gave up. Only an `unknown` operation may have none. */
  readonly end?: number;
  readonly outcome: Outcome;
  /** Present if the outcome is `ok`, except that a `write` or `cas` may have none. */
  readonly result?: Result;
  /** Why the outcome is not `ok`. */
  readonly error?: string | undefined;
}

/** What a checker found wrong. A checker is a function from a history to a list of these, empty if it passes. */
export interface Violation {
  /** Such as `lost` or `not linearizable`. */
  readonly kind: string;
  readonly text: string;
  /** The operations that show it. */
  readonly operations: readonly Operation[];
}

export function formatHistory(history: readonly Operation[]): string {
  return history.map((operation) => `${JSON.stringify(operation)}\n`).join("");
}

/** Throws with the number of the first line that is not an operation. */
export function parseHistory<Call, Result>(text: string): Operation<Call, Result>[] {
  return text.split("\n").flatMap((line, n) => (line.trim() === "" ? [] : [parseLine<Call, Result>(line, n + 1)]));
}

function parseLine<Call, Result>(line: string, number: number): Operation<Call, Result> {
  let record: unknown;
  try {
    record = JSON.parse(line);
  } catch (error) {
    throw new Error(`line ${number} of the history is not JSON`, { cause: error });
  }
  const problem = recordProblem(record);
  if (problem !== undefined) throw new Error(`line ${number} of the history ${problem}`);
  return record as Operation<Call, Result>;
}

/** Why a parsed JSON value is not an operation, completing "line 7 of the history …". Undefined if it is one. */
export function recordProblem(record: unknown): string | undefined {
  const { client, region, key, call, start, end, outcome, result, error }: Partial<Operation> = record ?? {};
  if (typeof client !== "string" || typeof key !== "string") return "has no client or no key";
  if (region !== undefined && typeof region !== "string") return "has a region that is not a string";
  if (error !== undefined && typeof error !== "string") return "has an error that is not a string";
  if (call === undefined) return "has no call";
  if (typeof start !== "number" || !Number.isFinite(start)) return "has no start";
  if (outcome !== "ok" && outcome !== "failed" && outcome !== "unknown") {
    return `has the outcome ${JSON.stringify(outcome)}`;
  }
  if (outcome === "unknown" && end === undefined) return undefined;
  if (typeof end !== "number" || !Number.isFinite(end) || end < start) return "has no end, or one before its start";
  const op = (call as { readonly op?: unknown } | null)?.op;
  if (outcome === "ok" && result === undefined && op !== "write" && op !== "cas") return "has no result";
  return undefined;
}
