import { expect, test } from "vitest";
import { ReadLimiter } from "./read-limiter.ts";

async function* three() {
  yield* [1, 2, 3];
}

async function all(items: AsyncIterable<number>): Promise<number[]> {
  const found: number[] = [];
  for await (const item of items) found.push(item);
  return found;
}

const begin = (turns: ReadLimiter, signal = new AbortController().signal) => turns.take(signal, async () => three());

test("a reader waits until the previous one is closed, even if that one never read", async () => {
  const turns = new ReadLimiter(1);
  const first = await begin(turns);
  const order: string[] = [];
  const second = begin(turns).then((it) => {
    order.push("second");
    return it;
  });
  const third = begin(turns).then(() => order.push("third"));
  const iterator = first[Symbol.asyncIterator]();
  await iterator.next();
  expect(order).toEqual([]);
  await iterator.return?.();
  await (await second)[Symbol.asyncIterator]().return?.();
  await third;
  expect(order).toEqual(["second", "third"]);
});

test("a reader that aborts while waiting does not block later readers", async () => {
  const turns = new ReadLimiter(1);
  const first = await begin(turns);
  const leaving = new AbortController();
  const gone = begin(turns, leaving.signal);
  leaving.abort(new Error("left"));
  await expect(gone).rejects.toThrow("left");
  expect(await all(first)).toEqual([1, 2, 3]);
  expect(await all(await begin(turns))).toEqual([1, 2, 3]);
});

test("a reader that fails to open releases its slot", async () => {
  const turns = new ReadLimiter(1);
  await expect(turns.take(new AbortController().signal, () => Promise.reject(new Error("old")))).rejects.toThrow("old");
  expect(await all(await begin(turns))).toEqual([1, 2, 3]);
});
