import { type Clock, SteppeError } from "@steppe/model";
import { Event, EventBatch } from "@steppe/proto";
import { eventually } from "@steppe/runtime/internal";
import { describe, expect, test } from "vitest";
import { type EntryEvents, EventRing } from "./event-ring.ts";
import { eventStream, topicFilter } from "./event-stream.ts";

/** An entry that changed `size` jobs, which are named after the entry's index. */
function entry(index: number, size = 1): EntryEvents {
  const events = Array.from({ length: size }, (_, n) =>
    Event.create({ Topic: "Job", Key: `job-${index}-${n}`, Namespace: "default", Index: index }),
  );
  return { index, bytes: size, events: () => events };
}

interface WorldOptions {
  readonly from?: number;
  readonly bytesMax?: number;
  /** Indexes of entries that the log can replay. */
  readonly kept?: readonly number[];
  readonly wanted?: (event: Event) => boolean;
}

/** A ring that begins after index 10, and a reader of it. */
function world({ from = 0, bytesMax = 100, kept = [], wanted = () => true }: WorldOptions = {}) {
  const ring = new EventRing(10, bytesMax);
  const timers: (() => void)[] = [];
  const time = { ms: 0, waits: [] as number[] };
  const clock: Clock = {
    monotonicMs: () => time.ms,
    wallNs: () => 0,
    after: (ms, signal) =>
      new Promise((resolve, reject) => {
        timers.push(resolve);
        time.waits.push(ms);
        signal?.addEventListener("abort", () => reject(signal.reason), { once: true });
      }),
  };
  const asked: number[] = [];
  const replay = async (index: number) => {
    asked.push(index);
    if (index < (kept[0] ?? 0)) throw new SteppeError("invalid", `the oldest index it still has is ${kept[0]}`);
    return (async function* () {
      for (const it of kept) yield entry(it);
    })();
  };
  const reader = new AbortController();
  const stream = eventStream({ ring, replay, clock }, { from, wanted, signal: reader.signal });
  const next = async () => (await stream.next()).value as EventBatch | undefined;
  const add = (index: number, size = 1) => ring.add(index, size === 0 ? undefined : entry(index, size));
  return { ring, add, next, stream, timers, time, asked, reader };
}

const HEARTBEAT = EventBatch.create();

describe("event stream", () => {
  test("without an index, starts with a heartbeat, and then sends each buffered or new entry once", async () => {
    const { add, next } = world();
    add(11);
    add(12, 0);
    expect(await next()).toEqual({ ...HEARTBEAT, ResumeIndex: 11 });
    expect((await next())?.Index).toBe(11);
    const waiting = next();
    add(13, 2);
    expect(await waiting).toMatchObject({ Index: 13, Events: [{ Key: "job-13-0" }, { Key: "job-13-1" }] });
  });

  test("sends a heartbeat after 10 s without an event", async () => {
    const { next, timers } = world();
    await next();
    const waiting = next();
    await eventually(() => expect(timers.length).toBe(1));
    timers[0]?.();
    expect(await waiting).toEqual({ ...HEARTBEAT, ResumeIndex: 11 });
  });

  test("sends a heartbeat after 10 s in which all events were filtered out", async () => {
    const { add, next, time } = world({ wanted: () => false });
    await next();
    const waiting = next();
    await eventually(() => expect(time.waits).toEqual([10_000]));
    time.ms = 6_000;
    add(11);
    await eventually(() => expect(time.waits).toEqual([10_000, 4_000]));
    time.ms = 10_000;
    add(12);
    expect(await waiting).toEqual({ ...HEARTBEAT, ResumeIndex: 13 });
  });

  test("waits for a future index, and sends no earlier events", async () => {
    const { add, next } = world({ from: 13 });
    await next();
    for (const index of [11, 12, 13]) add(index);
    expect((await next())?.Index).toBe(13);
  });

  test("replays an old index from the log, and switches to the buffer without a gap or a duplicate", async () => {
    const { add, next, asked } = world({ from: 7, kept: [5, 6, 7, 8, 9, 10, 11, 12] });
    add(11);
    add(12);
    await next();
    const seen = [];
    for (let n = 0; n < 6; n++) seen.push((await next())?.Index);
    expect(seen).toEqual([7, 8, 9, 10, 11, 12]);
    expect(asked).toEqual([7]);
  });

  test("rejects an index that the log no longer has, before it sends anything", async () => {
    const { stream } = world({ from: 3, kept: [5, 6] });
    await expect(stream.next()).rejects.toMatchObject({
      code: "invalid",
      message: "the oldest index it still has is 5",
    });
  });

  test("disconnects a slow reader with the index to resume from", async () => {
    const { add, next, stream } = world({ bytesMax: 3 });
    await next();
    add(11);
    expect((await next())?.Index).toBe(11);
    for (let index = 12; index < 20; index++) add(index);
    await expect(stream.next()).rejects.toThrow("Reconnect with index=12");
  });

  test("delivers an entry that is larger than the buffer to a reader that keeps up", async () => {
    const { add, next } = world({ bytesMax: 3 });
    await next();
    add(11, 50);
    expect((await next())?.Events).toHaveLength(50);
  });

  test("skips entries without a matching event", async () => {
    const wanted = topicFilter([{ Name: "Job", Key: "job-12-0" }], "default");
    const { add, next } = world({ wanted });
    await next();
    add(11);
    add(12);
    expect((await next())?.Index).toBe(12);
  });

  test("ends and unsubscribes when the reader disconnects", async () => {
    const { ring, next, reader } = world();
    await next();
    const waiting = next();
    await eventually(() => expect(ring.readers).toBe(1));
    reader.abort();
    expect(await waiting).toBeUndefined();
    expect(ring.readers).toBe(0);
  });
});

describe("topic filter", () => {
  const job = Event.create({ Topic: "Job", Key: "web", Namespace: "default" });
  const allocation = Event.create({ Topic: "Allocation", Key: "a1", Namespace: "prod", FilterKeys: ["web", "d1"] });
  const node = Event.create({ Topic: "Node", Key: "n1" });
  const rows: [topics: [string, string][], namespace: string, keys: string[]][] = [
    [[], "default", ["web", "n1"]],
    [[], "*", ["web", "a1", "n1"]],
    [[["*", "*"]], "prod", ["a1", "n1"]],
    [[["Job", "*"]], "*", ["web"]],
    [[["Allocation", "web"]], "*", ["a1"]],
    [[["Allocation", "other"]], "*", []],
    [[["*", "web"]], "*", ["web", "a1"]],
    [
      [
        ["Job", "web"],
        ["Node", "n1"],
      ],
      "default",
      ["web", "n1"],
    ],
  ];
  test.each(rows)("the topics %j in namespace %s match %j", (topics, namespace, keys) => {
    const wanted = topicFilter(
      topics.map(([Name, Key]) => ({ Name, Key })),
      namespace,
    );
    expect([job, allocation, node].filter(wanted).map(({ Key }) => Key)).toEqual(keys);
  });
});

test("the ring finds the first index at or after a time, unless it has dropped events since then", () => {
  const ring = new EventRing(10, 2, 100);
  for (const index of [11, 12, 13]) ring.add(index, { index, time: index * 10, bytes: 1, events: () => [] });
  expect([110, 111, 130, 131].map((time) => ring.indexAt(time))).toEqual([undefined, 12, 13, 14]);
});
