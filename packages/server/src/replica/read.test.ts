// Reads while an entry is applied and not on this server's disk yet.
import { createFreshness } from "@steppe/log";
import { QueryOptions } from "@steppe/proto";
import { State } from "@steppe/state";
import { expect, test } from "vitest";
import { Watches } from "../watch/watches.ts";
import { createReader, type ReadReplica } from "./read.ts";

const call = { signal: new AbortController().signal, timeoutMs: 5000 };
const KEY = { kind: "job", id: "default/web" } as const;

/** A replica that has applied entry 7, but is durable only up to entry 6. */
function world() {
  const timers: { readonly ms: number; readonly fire: () => void }[] = [];
  const keep = Promise.withResolvers<void>();
  let durableIndex = 6;
  const applier = {
    failure: undefined,
    get durableIndex() {
      return durableIndex;
    },
    waitFor: (index: number, signal?: AbortSignal) =>
      index <= durableIndex
        ? Promise.resolve()
        : new Promise<void>((resolve, reject) => {
            keep.promise.then(resolve);
            signal?.addEventListener("abort", () => reject(signal.reason));
          }),
    hold: <T>(work: () => Promise<T>) => work(),
  };
  const log = { lastIndexHere: undefined, lastIndex: async () => 6, silenceMs: () => 0 };
  const proposer = { barrier: async () => 6, latencyMs: () => 0 };
  const freshness = createFreshness(log, proposer);
  const replica: ReadReplica = { view: new State(), watches: new Watches(), log, proposer, freshness, applier };
  const clock = {
    monotonicMs: () => 0,
    wallNs: () => 0,
    after: (ms: number, signal?: AbortSignal) =>
      new Promise<void>((resolve, reject) => {
        timers.push({ ms, fire: resolve });
        signal?.addEventListener("abort", () => reject(signal.reason));
      }),
  };
  const reader = createReader(replica, clock, () => 0);
  let answered: number | undefined;
  const read = (index: number, AllowStale: boolean) => {
    const found = () => ({ changedAt: index, index, value: `as of ${index}` });
    return reader.read(QueryOptions.create({ AllowStale }), call, KEY, found).then(({ meta }) => {
      answered = meta.Index;
    });
  };
  return {
    replica,
    clock,
    timers,
    read,
    answered: () => answered,
    kept: () => {
      durableIndex = 7;
      keep.resolve();
    },
  };
}

const turn = () => new Promise((resolve) => setImmediate(resolve));

test.each([true, false])("a read (stale: %s) responds only once the data that it returns is durable", async (stale) => {
  const { read, answered, kept } = world();
  const done = read(7, stale);
  await turn();
  expect(answered()).toBeUndefined();
  kept();
  await done;
  expect(answered()).toBe(7);
});

test("a read of durable data does not wait for later entries to be written", async () => {
  const { read, answered } = world();
  await read(5, true);
  expect(answered()).toBe(5);
});

test("a stale read responds after 50 ms even if the disk has stalled", async () => {
  const { read, answered, timers } = world();
  const done = read(7, true);
  await turn();
  timers.find(({ ms }) => ms === 50)?.fire();
  await done;
  expect(answered()).toBe(7);
});

test("a default read is refused at its timeout if the disk has stalled", async () => {
  const { read, timers } = world();
  const done = expect(read(7, false)).rejects.toMatchObject({ code: "no-quorum" });
  await turn();
  timers
    .filter(({ ms }) => ms === 5000)
    .at(-1)
    ?.fire();
  await done;
});

test("the time to catch up counts toward the wait of a blocking query", async () => {
  const { replica, clock, timers } = world();
  let nowMs = 0;
  const lastIndex = async () => {
    nowMs += 4_000;
    return 6;
  };
  const slow = { ...replica, freshness: { ...replica.freshness, lastIndex } };
  const reader = createReader(slow, { ...clock, monotonicMs: () => nowMs }, () => 0);
  const query = QueryOptions.create({ MinQueryIndex: 6, MaxQueryTime: 10e9 });
  void reader.read(query, call, KEY, () => ({ changedAt: 6, index: 6, value: "" }));
  await turn();

  expect(timers.at(-1)?.ms).toBe(6_000);
});
