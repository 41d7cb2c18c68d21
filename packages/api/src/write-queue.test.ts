import { Capacity } from "@steppe/concurrency";
import { SteppeError, silentLogger } from "@steppe/model";
import { createStepClock, settle } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { WriteQueue } from "./write-queue.ts";

const RUNNING = 256;
const BURST = 1024;

function world() {
  const clock = createStepClock();
  const capacity = new Capacity(clock, silentLogger);
  const queue = new WriteQueue(capacity, clock);
  /** Writes are numbered in the order of their arrival. */
  const started: number[] = [];
  const failed = new Map<number, unknown>();
  const running: (() => void)[] = [];
  let count = 0;
  const send = (writes: number, signal = new AbortController().signal, bytes = 0) => {
    for (const end = count + writes; count < end; count++) {
      const n = count;
      const write = () => {
        started.push(n);
        return new Promise<void>((resolve) => running.push(resolve));
      };
      queue.run({ signal, timeoutMs: 10_000, bytes }, write).catch((error) => failed.set(n, error.code ?? error));
    }
  };
  const finish = async (writes: number) => {
    for (const end of running.splice(0, writes)) end();
    await settle();
  };
  return { clock, capacity, queue, started, failed, send, finish };
}

test("a burst is waited out, and its writes start in order", async () => {
  const { clock, started, failed, send, finish } = world();
  send(RUNNING + BURST);
  await clock.advance(4_000);
  expect(started).toHaveLength(RUNNING);
  for (let n = 0; n < BURST / RUNNING; n++) await finish(RUNNING);
  expect([started, failed.size]).toEqual([[...Array(RUNNING + BURST).keys()], 0]);
});

test("large writes run four at a time", async () => {
  const { started, send, finish } = world();
  send(10, undefined, 5 * 2 ** 20);
  expect(started).toHaveLength(4);
  await finish(2);
  expect(started).toHaveLength(6);
});

test("once a long queue is slow, its newest writes are refused, one for every ten that start", async () => {
  const { clock, capacity, failed, send, finish } = world();
  send(3_000);
  await clock.advance(999);
  expect(failed.size).toBe(0);
  await finish(30);
  await clock.advance(1);
  expect(Object.fromEntries(failed)).toEqual({
    2996: "overloaded",
    2997: "overloaded",
    2998: "overloaded",
    2999: "overloaded",
  });
  expect(capacity.refusals.writes).toBe(4);
});

test("a write is refused after half its caller's timeout, and never starts", async () => {
  const { clock, started, failed, send, finish } = world();
  send(RUNNING + 1);
  await clock.advance(5_000);
  await finish(RUNNING);
  expect([[...failed], started.length]).toEqual([[[RUNNING, "overloaded"]], RUNNING]);
});

test("writes whose callers have gone do not start, and take nobody's turn", async () => {
  const { started, failed, send, finish } = world();
  const gone = new AbortController();
  send(RUNNING);
  send(500, gone.signal);
  send(1);
  gone.abort("gone");
  await finish(1);
  expect([started.slice(RUNNING), failed.size]).toEqual([[RUNNING + 500], 500]);
});

test("a refusal by a busy log is counted too", async () => {
  const { capacity, queue } = world();
  const call = { signal: new AbortController().signal, timeoutMs: 1 };
  await expect(queue.run(call, () => Promise.reject(new SteppeError("overloaded", "busy")))).rejects.toThrow("busy");
  expect(capacity.refusals.writes).toBe(1);
});
