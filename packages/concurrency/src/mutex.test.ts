import { expect, test } from "vitest";
import { createMutex } from "./mutex.ts";

test("mutex: work starts at once if the mutex is free, and otherwise in order, also after a failure", async () => {
  const [inOrder, first] = [createMutex(), Promise.withResolvers<void>()];
  const started: string[] = [];
  const run = (name: string, work = async () => {}) =>
    inOrder(() => {
      started.push(name);
      return work();
    });
  const ends = Promise.allSettled([run("a", () => first.promise), run("b", () => JSON.parse("")), run("c")]);
  await new Promise(setImmediate);
  expect(started).toEqual(["a"]);
  first.reject(new Error("failed"));
  expect((await ends).map(({ status }) => status)).toEqual(["rejected", "rejected", "fulfilled"]);
  void run("d");
  expect(started).toEqual(["a", "b", "c", "d"]);
});
