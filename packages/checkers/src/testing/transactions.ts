// Seeded histories of a database with lists, for tests and the benchmark.
import type { Operation } from "../history.ts";
import type { TransactionStep } from "../models/calls.ts";
import { seededRandom } from "./histories.ts";

export interface TransactionLoad {
  readonly transactions: number;
  readonly clients: number;
  readonly keys: number;
  /** How the database works. `serializable` validates reads at the commit, and `snapshot` validates appends. */
  readonly database: "read-committed" | "snapshot" | "serializable";
  readonly seed?: number;
}

interface Running {
  readonly start: number;
  readonly steps: TransactionStep<number>[];
  readonly result: number[][];
  left: number;
}

const APPENDS_PER_KEY = 32;

/** Clients take turns at random, one step at a time. The last transaction is a final read of all keys. */
export function transactionHistory({ transactions, clients, keys, database, seed = 1 }: TransactionLoad): Operation[] {
  const random = seededRandom(seed);
  const pick = (count: number): number => Math.floor(random() * count);
  const lists: { value: number; time: number }[][] = Array.from({ length: keys }, () => []);
  const active = [...lists.keys()];
  const running = new Map<number, Running>();
  const history: Operation[] = [];
  const appendsOf = ({ steps }: Running, key: number): number[] =>
    steps.flatMap((step) => (step[0] === "append" && step[1] === key ? step[2] : []));
  const conflicts = ({ start, steps }: Running): boolean =>
    database !== "read-committed" &&
    steps.some(
      ([action, key]) =>
        (action === "append" || database === "serializable") && (lists[key]?.at(-1)?.time ?? 0) > start,
    );
  let time = 0;
  const end = (client: number, it: Running): void => {
    const { start, steps, result } = it;
    // Without locks, an append that its own transaction has read back cannot be moved behind another's.
    const isAborted =
      conflicts(it) ||
      steps.some(
        ([action, key]) =>
          action === "read" && appendsOf(it, key).length > 0 && (lists[key]?.at(-1)?.time ?? 0) > start,
      );
    for (const step of isAborted ? [] : steps) if (step[0] === "append") lists[step[1]]?.push({ value: step[2], time });
    const outcome = random() < 0.02 ? "unknown" : isAborted ? "failed" : "ok";
    const head = { client: `c${client}`, key: "k", call: { op: "transaction", steps }, start, end: time };
    history.push(outcome === "ok" ? { ...head, outcome, result } : { ...head, outcome });
    running.delete(client);
  };
  while (history.length < transactions - 1 || running.size > 0) {
    const [client, slot] = [pick(clients), pick(keys)];
    time++;
    if (!running.has(client) && history.length + running.size < transactions - 1)
      running.set(client, { start: time, steps: [], result: [], left: 1 + pick(4) });
    const it = running.get(client);
    if (it === undefined) continue;
    if ((lists[active[slot] ?? 0]?.length ?? 0) >= APPENDS_PER_KEY) active[slot] = lists.push([]) - 1;
    const key = active[slot] ?? 0;
    if (it.left-- === 0) end(client, it);
    else if (random() < 0.5) it.steps.push(["append", key, time]);
    else {
      const visible = lists[key]?.filter((entry) => database === "read-committed" || entry.time < it.start) ?? [];
      it.result.push([...visible.map(({ value }) => value), ...appendsOf(it, key)]);
      it.steps.push(["read", key]);
    }
  }
  const call = { op: "transaction", steps: lists.map((_, key) => ["read", key]), final: true };
  const result = lists.map((list) => list.map(({ value }) => value));
  return [...history, { client: "c0", key: "k", call, start: time + 1, end: time + 2, outcome: "ok", result }];
}
