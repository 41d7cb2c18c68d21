import { join } from "node:path";
import { SEED } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import type { SearchResult } from "../../../packages/chaos/src/schema/search-result.ts";
import { chaos, EXAMPLES } from "./example.ts";

test("Redis: a search finds the loss, and one fault for it", async () => {
  const { finding } = await chaos<SearchResult>(3, [
    "search",
    "-seed",
    `${SEED}`,
    join(EXAMPLES, "redis/scenario.hcl"),
  ]);
  expect(finding?.expectation).toMatch(/^orders: no value is lost/);
  expect(finding?.shrunk).toEqual([expect.stringMatching(/^(partition|crash|freeze) /)]);
  expect(finding?.replays.failed).toBeGreaterThan(0);
});
