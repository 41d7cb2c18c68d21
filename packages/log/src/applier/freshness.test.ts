import { settle } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { createFreshness } from "./freshness.ts";

/** A fake log whose `lastIndex` calls the test resolves. A barrier gets index 100. */
function world(latencyMs = 0) {
  const questions: PromiseWithResolvers<number | undefined>[] = [];
  const log = {
    lastIndex() {
      const question = Promise.withResolvers<number | undefined>();
      questions.push(question);
      return question.promise;
    },
  };
  return { questions, freshness: createFreshness(log, { barrier: async () => 100, latencyMs: () => latencyMs }) };
}

test("callers that arrive during a last-index request share the next request, never the current one", async () => {
  const { questions, freshness } = world();
  const first = freshness.lastIndex();
  const later = [freshness.lastIndex(), freshness.lastIndex(), freshness.lastIndex()];
  expect(questions.length).toBe(1);

  questions[0]?.resolve(5);
  expect(await first).toBe(5);
  await settle();
  expect(questions.length).toBe(2);
  const last = freshness.lastIndex();
  questions[1]?.resolve(8);
  expect(await Promise.all(later)).toEqual([8, 8, 8]);

  await settle();
  questions[2]?.resolve(9);
  expect(await last).toBe(9);
});

test("a failed last-index request rejects its callers, and later callers send a new request", async () => {
  const { questions, freshness } = world();
  const first = freshness.lastIndex();
  const second = freshness.lastIndex();
  questions[0]?.reject(new Error("no leader"));
  await expect(first).rejects.toThrow("no leader");
  await settle();
  questions[1]?.resolve(3);
  expect(await second).toBe(3);
});

test("a barrier supplies the last index if the log's leader cannot", async () => {
  const { questions, freshness } = world();
  const asked = freshness.lastIndex();
  questions[0]?.resolve(undefined);
  expect(await asked).toBe(100);
});

test("one caller's abort does not affect other callers", async () => {
  const { questions, freshness } = world();
  const stop = new AbortController();
  const impatient = freshness.lastIndex(stop.signal);
  stop.abort(new Error("gone"));
  await expect(impatient).rejects.toThrow("gone");
  const patient = freshness.lastIndex();
  questions[0]?.resolve(1);
  await settle();
  questions[1]?.resolve(2);
  expect(await patient).toBe(2);
});

test("a slow log is not queried, and gets a barrier instead", async () => {
  const { questions, freshness } = world(2000);
  expect(await freshness.lastIndex()).toBe(100);
  expect(questions).toEqual([]);
});
