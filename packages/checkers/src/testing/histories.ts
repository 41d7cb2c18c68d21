// Long seeded histories of a correct system, for tests and the benchmark.
import type { Operation } from "../history.ts";
import { ok } from "./operations.ts";

export interface RegisterLoad {
  readonly operations: number;
  readonly clients: number;
  /** How many different values are written. Default: each is unique. */
  readonly values?: number;
  /** Whether a mismatch is acknowledged, as in Jepsen's histories. Default: it is `failed` or `unknown`. */
  readonly acknowledgesMismatches?: boolean;
  /** The share of operations that time out. Half of those take effect, some of them after their end. */
  readonly unknownShare: number;
  readonly seed?: number;
}

/** Park and Miller's generator, from 0 to 1. */
export function seededRandom(seed: number): () => number {
  let state = (seed * 7_919 + 104_729) % 2_147_483_647;
  return () => {
    state = (state * 48_271) % 2_147_483_647;
    return state / 2_147_483_647;
  };
}

/** Operation `n` takes effect at `n` ms, and lasts up to `clients` ms, so half of the clients are busy on average. */
export function registerHistory(load: RegisterLoad): Operation[] {
  const { operations, clients, values, acknowledgesMismatches, unknownShare, seed = 1 } = load;
  const random = seededRandom(seed);
  let state: string | null = null;
  let previous: string | null = null;
  return Array.from({ length: operations }, (_, n): Operation => {
    const op = (["read", "read", "write", "cas"] as const)[Math.floor(random() * 4)];
    const value = `v${values === undefined ? n : Math.floor(random() * values)}`;
    const expected = random() < 0.6 ? state : previous;
    const call = op === "read" ? { op } : op === "write" ? { op, value } : { op, expected, value };
    const isUnknown = random() < unknownShare;
    const matches = op !== "cas" || expected === state;
    const start = n - random() * clients * (isUnknown ? 5 : 0.5);
    const end = isUnknown ? start + clients : n + random() * clients * 0.5;
    const result = op === "read" ? state : matches;
    if (op !== "read" && matches && (!isUnknown || random() < 0.5)) [previous, state] = [state, value];
    const client = `c${n % clients}`;
    if (!isUnknown && (matches || acknowledgesMismatches))
      return { client, key: "k", call, start, end, outcome: "ok", result };
    return { client, key: "k", call, start, end, outcome: isUnknown || random() < 0.5 ? "unknown" : "failed" };
  });
}

/** Makes the first read in the last tenth return what was read `age` operations earlier, or else the initial state. */
export function withStaleRead(history: readonly Operation[], age: number): Operation[] {
  const isRead = ({ call, outcome }: Operation): boolean => outcome === "ok" && (call as { op: string }).op === "read";
  const at = history.findIndex((it, n) => n >= history.length * 0.9 && isRead(it));
  const result = history.findLast((it, n) => n <= at - age && isRead(it))?.result ?? null;
  return history.map((it, n) => (n === at ? { ...it, result } : it));
}

/** Appends two concurrent writes whose values are then read in turns. With repeated values, only a search finds that. */
export function withFlipFlop(history: readonly Operation[]): Operation[] {
  const ms = history.length + 1_000;
  const writes = ["x", "y"].map((value) => ok(ms, ms + 1, { op: "write", value }));
  return [
    ...history,
    ...writes,
    ...["x", "y", "x"].map((it, n) => ok(ms + 2 + 2 * n, ms + 3 + 2 * n, { op: "read" }, it)),
  ];
}
