import { join } from "node:path";
import { expect, test } from "vitest";
import type { SearchResult } from "../../../packages/chaos/src/schema/search-result.ts";
import { SEED } from "../../support/seed.ts";
import { chaos, EXAMPLES, ROUNDS } from "./example.ts";
import { expectCaught, expectPassed } from "./redis.ts";

const PARTITION = join(EXAMPLES, "redis/partition.hcl");
const NO_FAULT = join(EXAMPLES, "redis/scenario.hcl");

test("Redis: a partition causes lost writes and two primaries", () => expectCaught(PARTITION));
test("Redis: passes with no fault", () => expectPassed(NO_FAULT));

test.for(ROUNDS)("Redis: is caught in round %i", { tags: ["slow"] }, () => expectCaught(PARTITION));
test.for(ROUNDS)("Redis: passes in round %i", { tags: ["slow"] }, () => expectPassed(NO_FAULT));

test("Redis: a search finds the loss within 3 minutes, and one fault for it", { tags: ["slow"] }, async () => {
  const { finding } = await chaos<SearchResult>(3, ["search", "-for", "3m", "-seed", `${SEED}`, NO_FAULT]);
  expect(finding?.expectation).toMatch(/^orders: no value is lost/);
  expect(finding?.foundAfterMs).toBeLessThan(180_000);
  expect(finding?.shrunk).toEqual([expect.stringMatching(/^(partition|crash|freeze) /)]);
  expect(finding?.replays.failed).toBeGreaterThan(0);
});
