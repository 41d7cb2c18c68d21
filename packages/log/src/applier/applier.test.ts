import { silentLogger } from "@steppe/model";
import { Entry } from "@steppe/proto";
import { createStepClock, settle } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import type { LogRecord, ReplicatedLog } from "../log.ts";
import { encodeCommand, encodeEntry } from "../proposer/entry-bytes.ts";
import { TallyMachine } from "../testing/tally-machine.ts";
import { type Applied, createApplier } from "./applier.ts";
import { PACE_MS, STREAM_BATCHES } from "./pace.ts";

/** An applier over a fake log whose records the test delivers. */
function world(machine = new TallyMachine(), clock = createStepClock()) {
  let deliver: Parameters<ReplicatedLog["tail"]>[1] = () => undefined;
  let after = -1;
  const tail = Promise.withResolvers<void>();
  const log: Pick<ReplicatedLog, "tail"> = {
    tail(from, take, signal) {
      after = from;
      deliver = async (records, durable) => {
        try {
          await take(records, durable);
        } catch (error) {
          tail.reject(error);
        }
      };
      signal.addEventListener("abort", () => tail.resolve());
      return tail.promise;
    },
  };
  const applier = createApplier({ log, machine, clock, logger: silentLogger });
  return {
    applier,
    machine,
    clock,
    tail,
    deliver: (...records: LogRecord[]) => deliver(records),
    deliverAhead: (durable: Promise<void>, ...records: LogRecord[]) => deliver(records, durable),
    after: () => after,
  };
}

function record(index: number, ...requestIds: string[]): LogRecord {
  const commands = requestIds.map((id) =>
    encodeCommand(id, new Uint8Array(16), { $case: "Barrier", value: { Keys: undefined } }),
  );
  return { index, payload: encodeEntry(index, commands) };
}

test("the applier tails the log from the state machine's index", () => {
  const { applier, after } = world(new TallyMachine(41));
  applier.start();
  expect(after()).toBe(41);
});

test("listeners get each entry once and in order, before waiters resume", async () => {
  const { applier, machine, deliver } = world();
  const heard: Applied<readonly string[]>[] = [];
  applier.onApplied((applied) => heard.push(applied));
  applier.start();
  const waited = applier.waitFor(2).then(() => heard.length);
  await deliver(record(1, "a", "b"), record(2, "a", "c"), record(3));

  expect(machine.counted).toEqual(["a", "b", "c"]);
  expect(heard.map(({ index }) => index)).toEqual([1, 2, 3]);
  expect(heard.map(({ changes }) => changes)).toEqual([["a", "b"], ["c"], []]);
  expect(heard[1]?.outcomes.map(({ Index }) => Index)).toEqual([1, 2]);
  expect(await waited).toBeGreaterThanOrEqual(2);
  expect(applier.appliedIndex).toBe(3);
});

test("records are applied while they are being written, and reported as durable afterwards", async () => {
  const { applier, deliverAhead } = world();
  const heard: string[] = [];
  applier.onApplied(({ index }) => heard.push(`applied ${index}`));
  applier.onDurable(({ index }) => heard.push(`kept ${index}`));
  applier.start();
  void applier.waitForApplied(2).then(() => heard.push("waited until applied"));
  void applier.waitFor(1).then(() => heard.push("waited until kept"));
  const durable = Promise.withResolvers<void>();
  const done = deliverAhead(durable.promise, record(1), record(2));
  await settle();
  expect(heard).toEqual(["applied 1", "applied 2", "waited until applied"]);
  expect([applier.appliedIndex, applier.durableIndex]).toEqual([2, 0]);

  durable.resolve();
  await done;
  await settle();
  expect(heard.slice(3)).toEqual(["kept 1", "kept 2", "waited until kept"]);
  expect(applier.durableIndex).toBe(2);
});

test("the applier stops if records cannot be stored, and never reports them as durable", async () => {
  const { applier, deliverAhead } = world();
  const durable: number[] = [];
  applier.onDurable(({ index }) => durable.push(index));
  const fatal = new Promise<Error>((resolve) => applier.onFatal(resolve));
  applier.start();
  const waiter = applier.waitFor(1);
  await deliverAhead(Promise.reject(new Error("disk gone")), record(1));
  expect((await fatal).message).toBe("disk gone");
  await expect(waiter).rejects.toThrow("disk gone");
  expect(durable).toEqual([]);
});

test("each waiter resumes at its own index", async () => {
  const { applier, deliver } = world();
  applier.start();
  const reached: number[] = [];
  for (const index of [3, 1, 2, 2]) applier.waitFor(index).then(() => reached.push(index));
  await deliver(record(1));
  expect(reached).toEqual([1]);
  await deliver(record(2));
  expect(reached).toEqual([1, 2, 2]);
  await deliver(record(3));
  expect(reached).toEqual([1, 2, 2, 3]);
  await applier.waitFor(3);
});

test("an aborted wait rejects with the signal's reason", async () => {
  const { applier, deliver } = world();
  applier.start();
  const stop = new AbortController();
  const gone = applier.waitFor(1, stop.signal);
  const stays = applier.waitFor(1);
  stop.abort(new Error("gone"));
  await expect(gone).rejects.toThrow("gone");
  await deliver(record(1));
  await stays;
});

test("the applier stops at a command of an unknown kind, and names the command", async () => {
  const { applier, machine, deliver } = world();
  const fatal = new Promise<Error>((resolve) => applier.onFatal(resolve));
  applier.start();
  const waiter = applier.waitFor(9);
  const unknown = Entry.encode({
    Time: 1,
    Commands: [{ RequestID: "r9", IDSeed: new Uint8Array(16), Kind: undefined, Fingerprint: "" }],
  });
  await deliver(record(1, "a"), { index: 2, payload: unknown.finish() }, record(3, "b"));

  expect((await fatal).message).toMatch(
    /command 0 of log entry 2 \(request r9\) is of a kind that this version does not know/,
  );
  await expect(waiter).rejects.toThrow("does not know");
  await expect(applier.waitFor(9)).rejects.toThrow("does not know");
  await applier.waitFor(1);
  expect(machine.counted).toEqual(["a"]);
  expect(await new Promise<Error>((resolve) => applier.onFatal(resolve))).toBe(await fatal);
});

test("the applier stops at a record that does not decode", async () => {
  const { applier, deliver } = world();
  const fatal = new Promise<Error>((resolve) => applier.onFatal(resolve));
  applier.start();
  await deliver({ index: 1, payload: new Uint8Array([0x12, 0xff, 0xff]) });
  expect((await fatal).message).toBe("cannot decode log entry 1");
});

test("the applier stops if the log skips an index", async () => {
  const { applier, deliver } = world();
  const fatal = new Promise<Error>((resolve) => applier.onFatal(resolve));
  applier.start();
  await deliver(record(1), record(3));
  expect((await fatal).message).toBe("gap in the log: received entry 3 after 1");
});

test("the applier stops with the error that the state machine throws", async () => {
  const machine = new TallyMachine();
  machine.apply = () => {
    throw new Error("invariant broken");
  };
  const { applier, deliver } = world(machine);
  const fatal = new Promise<Error>((resolve) => applier.onFatal(resolve));
  applier.start();
  await deliver(record(1));
  expect((await fatal).message).toBe("invariant broken");
});

test("nothing is applied during a hold, and holds and entries run in order of arrival", async () => {
  const { applier, machine, deliver } = world();
  applier.start();
  const seen: string[] = [];
  const work = (name: string) => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const held = applier.hold(async () => {
      seen.push(`${name} at ${machine.index}`);
      await promise;
      return name;
    });
    return { held, resolve };
  };
  const first = work("first");
  const delivered = deliver(record(1));
  const second = work("second");
  const later = deliver(record(2));
  await settle();
  expect([seen, applier.appliedIndex]).toEqual([["first at 0"], 0]);
  first.resolve();
  expect(await first.held).toBe("first");
  await delivered;
  await settle();
  expect([seen, applier.appliedIndex]).toEqual([["first at 0", "second at 1"], 1]);
  second.resolve();
  await later;
  expect(applier.appliedIndex).toBe(2);
});

test("the applier continues after the work of a hold fails", async () => {
  const { applier, deliver } = world();
  applier.start();
  await expect(applier.hold(() => Promise.reject(new Error("bad luck")))).rejects.toThrow("bad luck");
  await deliver(record(1));
  expect(applier.appliedIndex).toBe(1);
});

test("a long catch-up yields to the event loop between entries", async () => {
  const machine = new TallyMachine();
  const clock = createStepClock();
  const apply = machine.apply.bind(machine);
  // Each entry takes 5 ms, so two fit into a slice.
  machine.apply = (index, entry) => {
    void clock.advance(5);
    return apply(index, entry);
  };
  clock.advance = async (ms) => {
    const now = clock.monotonicMs() + ms;
    clock.monotonicMs = () => now;
  };
  const { applier, deliver } = world(machine, clock);
  applier.start();
  const seen: number[] = [];
  const done = deliver(...Array.from({ length: 6 }, (_, i) => record(i + 1)));
  while (machine.index < 6) {
    seen.push(machine.index);
    await new Promise((resolve) => setImmediate(resolve));
  }
  await done;
  expect(seen).toEqual([2, 4]);
});

test("closing the applier rejects its waiters, and is not reported as a failure", async () => {
  const { applier } = world();
  let failed = false;
  applier.onFatal(() => {
    failed = true;
  });
  applier.start();
  const waiter = applier.waitFor(1);
  const end = expect(waiter).rejects.toThrow("closed");
  await applier.close();
  await end;
  await expect(applier.waitFor(1)).rejects.toThrow("closed");
  expect(failed).toBe(false);
});

/** Delivers a stream up to its first rest. `isResting` says whether the last delivery has yet to return. */
async function restingWorld() {
  const it = world();
  it.applier.start();
  for (let index = 1; index < STREAM_BATCHES; index++) await it.deliverAhead(Promise.resolve(), record(index));
  let isResting = true;
  void Promise.resolve(it.deliverAhead(Promise.resolve(), record(STREAM_BATCHES))).then(() => (isResting = false));
  await settle();
  return { ...it, isResting: () => isResting };
}

test("a stream that nobody waits for is paced, after each batch is durable", async () => {
  const { applier, clock, isResting } = await restingWorld();
  expect([applier.durableIndex, isResting()]).toEqual([STREAM_BATCHES, true]);
  await clock.advance(PACE_MS);
  expect(isResting()).toBe(false);
});

test.each(["waitFor", "waitForApplied", "hurry", "close"] as const)("%s ends a rest", async (method) => {
  const { applier, isResting } = await restingWorld();
  void applier[method](STREAM_BATCHES + 1);
  await settle();
  expect(isResting()).toBe(false);
});

test("a stream is not paced while somebody waits for a later entry, or after a quiet time", async () => {
  const { applier, clock, deliverAhead } = world();
  applier.start();
  const waited = applier.waitFor(3 * STREAM_BATCHES);
  for (let index = 1; index <= 3 * STREAM_BATCHES; index++) await deliverAhead(Promise.resolve(), record(index));
  await waited;
  for (let index = 3 * STREAM_BATCHES + 1; index <= 6 * STREAM_BATCHES; index++) {
    await clock.advance(PACE_MS);
    await deliverAhead(Promise.resolve(), record(index));
  }
  expect(applier.durableIndex).toBe(6 * STREAM_BATCHES);
});
