import type { Logger } from "@steppe/model";
import { expect, test } from "vitest";
import { LogTap } from "./log-tap.ts";

function world() {
  const logged: string[] = [];
  const note = (_: object, message: string) => void logged.push(message);
  const base: Logger = { debug: note, info: note, warn: note, error: note, child: () => base };
  const tap = new LogTap({ monotonicMs: () => 0, wallNs: () => 7, after: () => new Promise(() => {}) });
  return { logged, tap, logger: tap.wrap(base) };
}

test("a reader gets the lines at or above its level, with child bindings and error causes", async () => {
  const { logged, tap, logger } = world();
  const reader = new AbortController();
  const lines = tap.read("info", reader.signal);
  const first = lines.next();
  const child = logger.child({ part: "nats" });
  child.debug({}, "detail");
  child.warn({ err: new Error("outer", { cause: new Error("inner") }) }, "lost");
  expect((await first).value).toEqual({
    time: 7,
    level: "warn",
    message: "lost",
    fields: { part: "nats", err: "outer: inner" },
  });
  expect(logged).toEqual(["detail", "lost"]);
  const end = lines.next();
  reader.abort();
  expect((await end).done).toBe(true);
});

test("a slow reader loses the oldest lines, and gets a count of them", async () => {
  const { tap, logger } = world();
  const lines = tap.read("debug", new AbortController().signal);
  const first = lines.next();
  for (let n = 0; n < 1000; n++) logger.info({ n }, "line");
  expect((await first).value?.fields).toEqual({ lines: 488 });
  expect((await lines.next()).value?.fields).toEqual({ n: 488 });
});

test("a reader's buffer is also limited in bytes, and a cyclic field does not throw", async () => {
  const { tap, logger } = world();
  const lines = tap.read("debug", new AbortController().signal);
  const first = lines.next();
  const cycle: { self?: object } = {};
  cycle.self = cycle;
  logger.info({ cycle }, "line");
  for (let n = 0; n < 20; n++) logger.info({ n, text: "x".repeat(100_000) }, "line");
  expect((await first).value?.fields).toEqual({ lines: 11 });
  expect((await lines.next()).value?.fields).toMatchObject({ n: 10 });
});
