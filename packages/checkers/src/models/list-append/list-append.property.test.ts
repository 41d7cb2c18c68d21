// The checker against brute force. The oracle knows no dependency graph: it tries every order of the commits.
import { expect, test } from "vitest";
import { seededRandom } from "../../testing/histories.ts";
import { transactionHistory } from "../../testing/transactions.ts";
import type { TransactionStep } from "../calls.ts";
import { ISOLATIONS, type Isolation } from "../judgement.ts";
import { checkModel } from "../models.ts";
import { stepsOf, type TransactionOperation } from "./transaction.ts";

type State = Record<string, unknown[]>;

/** Whether the transaction can commit next. `states` has the database after each commit so far. */
function canFollow(it: TransactionOperation, states: State[], isolation: Isolation): boolean {
  const last = states.at(-1) as State;
  const appended = it.call.steps.flatMap(([action, key]) => (action === "append" ? [String(key)] : []));
  const readsFit = (sources: State[]) => {
    const own: State = {};
    return stepsOf(it).every(([step, list]) => {
      const key = String(step[1]);
      if (step[0] === "append") own[key] = [...(own[key] ?? []), step[2]];
      if (list === undefined) return true;
      return (own[key] ? [last] : sources).some(
        (from) => `${[...(from[key] ?? []), ...(own[key] ?? [])]}` === `${list}`,
      );
    });
  };
  if (isolation === "read-committed") return readsFit(states);
  const snapshots = isolation === "snapshot" ? states : [last];
  return snapshots.some((from) => appended.every((key) => from[key] === last[key]) && readsFit([from]));
}

function isAllowed(left: TransactionOperation[], isolation: Isolation, states: State[] = [{}]): boolean {
  if (left.every(({ outcome }) => outcome !== "ok")) return true;
  return left.some((it) => {
    const isEarly = left.some((other) => other.outcome === "ok" && (other.end as number) < it.start);
    if (it.outcome === "failed" || (isolation === "strict-serializable" && isEarly)) return false;
    if (!canFollow(it, states, isolation)) return false;
    const next = { ...states.at(-1) };
    for (const step of it.call.steps)
      if (step[0] === "append") next[String(step[1])] = [...(next[String(step[1])] ?? []), step[2]];
    return isAllowed(
      left.filter((other) => other !== it),
      isolation,
      [...states, next],
    );
  });
}

/** Each list has its own order, and each read returns a prefix. Some histories have worse anomalies. */
function randomHistory(seed: number, readsAll: boolean): TransactionOperation[] {
  const random = seededRandom(seed);
  const pick = (count: number) => Math.floor(random() * count);
  const keys = ["x", "y", "z"].slice(0, 2 + pick(2));
  let values = 0;
  const planned = Array.from({ length: 2 + pick(4) }, (_, n) => ({
    start: 2 * n + random(),
    outcome: (["ok", "ok", "ok", "ok", "ok", "ok", "failed", "unknown"] as const)[pick(8)],
    steps: Array.from({ length: 1 + pick(3) }, () => {
      const key = keys[pick(keys.length)] as string;
      return random() < 0.5 ? (["read", key] as const) : (["append", key, ++values] as const);
    }),
  }));
  const stored = planned.filter(({ outcome }) => outcome === "ok" || random() < (outcome === "failed" ? 0.1 : 0.5));
  const appendsOf = (steps: readonly TransactionStep[], key: string) =>
    steps.flatMap((it) => (it[0] === "append" && it[1] === key ? it[2] : []));
  const orders = new Map(
    keys.map((key) => {
      const ranked = stored.map((it) => ({ it, rank: it.start + 3 * random() })).sort((a, b) => a.rank - b.rank);
      return [key, ranked.map(({ it }) => appendsOf(it.steps, key)).filter(({ length }) => length > 0)];
    }),
  );
  const history = planned.map(({ start, outcome, steps }) => {
    const result = steps.flatMap(([action, key], n) => {
      const order = orders.get(key) as number[][];
      const at = order.findIndex(([first]) => first === appendsOf(steps, key)[0]);
      const own = appendsOf(steps.slice(0, n), key);
      const seen = own.length > 0 ? at : pick((at < 0 ? order.length : at) + 1);
      const list = [...order.slice(0, seen).flat(), ...own];
      return action === "read" ? [random() < 0.02 ? list.toSpliced(pick(list.length), 1) : list] : [];
    });
    return {
      client: "c",
      key: "k",
      call: { op: "transaction", steps },
      start,
      end: start + 6 * random(),
      outcome,
      result,
    };
  });
  const call = { op: "transaction", steps: keys.map((key) => ["read", key]) };
  const result = keys.map((key) => orders.get(key)?.flat());
  return [
    ...history,
    ...(readsAll ? [{ client: "c", key: "k", call, start: 50, end: 51, outcome: "ok", result }] : []),
  ] as TransactionOperation[];
}

/** The first seed that gives the rarest kind. */
const G_NONADJACENT = 4_967;
const SEEDS = [G_NONADJACENT, ...Array(Number(process.env.STEPPE_TEST_SEEDS ?? 2_000)).keys()];

test.for(ISOLATIONS)("list-append: the verdict is that of brute force, under %s", (isolation) => {
  const kinds = new Set();
  for (const seed of SEEDS) {
    const history = randomHistory(seed, true);
    const { status, anomalies } = checkModel("list-append", history, { isolation });
    expect(status !== "violated", `seed ${seed}`).toBe(isAllowed(history, isolation));
    for (const { kind } of anomalies) kinds.add(kind);
  }
  const cycles = {
    "read-committed": [],
    snapshot: ["G-single", "G-nonadjacent"],
    serializable: ["G-single", "G2"],
    "strict-serializable": ["G2", "G0-realtime", "G-single-realtime"],
  }[isolation];
  expect([...kinds]).toEqual(expect.arrayContaining(["G0", "G1a", "G1b", "G1c", "incompatible order", ...cycles]));
});

// Under snapshot isolation, appends that nobody read may have no valid order although no dependency shows that.
test.for(ISOLATIONS)("list-append: unread appends cause no false violation under %s", (isolation) => {
  for (const seed of SEEDS) {
    const history = randomHistory(seed, false);
    const isViolated = checkModel("list-append", history, { isolation }).status === "violated";
    if (isViolated || isolation !== "snapshot") expect(!isViolated, `seed ${seed}`).toBe(isAllowed(history, isolation));
  }
});

test.for([
  ["read-committed", ["read-committed"]],
  ["snapshot", ["read-committed", "snapshot"]],
  ["serializable", ISOLATIONS],
] as const)("list-append: a long history of a %s database holds up to its own level", ([database, held]) => {
  const history = transactionHistory({ transactions: 3_000, clients: 8, keys: 5, database });
  const holds = (isolation: Isolation) => checkModel("list-append", history, { isolation }).status === "held";
  expect(ISOLATIONS.filter(holds)).toEqual(held);
});
