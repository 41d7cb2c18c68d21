import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { resizeInTurn } from "./resize-in-turn.ts";

test("a resize waits for the one before, even if that fails, and only the newest size follows", async () => {
  const first = Promise.withResolvers<void>();
  const begun: number[] = [];
  const resize = resizeInTurn((rows) => {
    begun.push(rows);
    return first.promise;
  });
  resize(1, 80);
  await eventually(() => expect(begun).toEqual([1]));
  resize(2, 80);
  resize(3, 80);
  await new Promise(setImmediate);
  expect(begun).toEqual([1]);

  first.reject(new Error("no terminal yet"));
  await eventually(() => expect(begun).toEqual([1, 3]));
});
