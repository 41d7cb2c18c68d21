import { join } from "node:path";
import { SEED } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import type { SearchResult } from "../../../packages/chaos/src/schema/search-result.ts";
import { chaos, EXAMPLES, run, violationsOf } from "./example.ts";

const KINDS = ["partition", "crash", "freeze"];

test("etcd: serializable reads are stale", async () => {
  const violations = violationsOf((await run(3, join(EXAMPLES, "etcd/serializable.hcl"))).result);
  expect(Object.keys(violations)).toEqual(["owner"]);
  const witness = violations.owner?.witness?.map(({ text }) => text);
  expect(witness).toContainEqual(expect.stringMatching(/^(write|cas) .* was acknowledged/));
  expect(witness).toContainEqual(expect.stringMatching(/^read returned/));
});

// Each search is one trial, which applies its kind of fault to every member in turn.
test.for(KINDS)("etcd: linearizable reads pass a search with %s", async (kind) => {
  const options = ["-for", "1s", "-kinds", kind, "-seed", `${SEED}`];
  const { trials } = await chaos<SearchResult>(0, ["search", ...options, join(EXAMPLES, "etcd/scenario.hcl")]);
  expect(trials).toMatchObject([{ verdict: "passed" }]);
  const hits = trials.flatMap(({ faults }) => faults.filter(({ hasHit }) => hasHit).map(({ text }) => text));
  expect(hits.sort()).toEqual([`${kind} ap`, `${kind} eu`, `${kind} us`]);
  expect(trials[0]?.acknowledged).toBeGreaterThan(50);
});
