import { join } from "node:path";
import { expect, test } from "vitest";
import { acknowledgedIn, EXAMPLES, expectLossInEu, run, violationsOf } from "./example.ts";

const SCENARIO = join(EXAMPLES, "postgres/scenario.hcl");

test("PostgreSQL: promoting an asynchronous standby loses writes", async () => {
  const done = await run(3, SCENARIO);
  expect(Object.keys(violationsOf(done.result))).toEqual(["orders"]);
  expectLossInEu(done, 2);
});

test("PostgreSQL: promoting a synchronous standby loses no writes", async () => {
  const done = await run(0, "-var", "synchronous=true", SCENARIO);
  // The pass is not vacuous: both primaries acknowledged writes, and writes to the partitioned primary timed out.
  expect(acknowledgedIn("eu", done)).not.toEqual([]);
  expect(acknowledgedIn("us", done)).not.toEqual([]);
  const cutOffMs = done.result.faults[0]?.appliedMs ?? 0;
  expect(acknowledgedIn("eu", done).filter(({ start }) => start > cutOffMs)).toEqual([]);
  expect(done.history.filter(({ client }) => client === "eu#1").map(({ error }) => error)).toContain(
    "timed out after 2s",
  );
  expect(done.history.filter(({ call }) => call.final && call.op === "read")).toMatchObject([
    { outcome: "ok" },
    { outcome: "ok" },
  ]);
});
