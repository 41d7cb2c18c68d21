import { join } from "node:path";
import { SEED } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import type { SearchResult } from "../../../packages/chaos/src/schema/search-result.ts";
import { chaos, EXAMPLES, run } from "./example.ts";

test("Redis: a search finds lost writes, and shrinks the cause to one fault", async () => {
  const { finding, result } = await chaos<SearchResult>(3, [
    "search",
    "-seed",
    `${SEED}`,
    join(EXAMPLES, "redis/scenario.hcl"),
  ]);
  // The search detects two primaries long before it can prove the loss, so it may shrink for that violation.
  expect(result?.expectations[0]).toMatchObject({
    name: expect.stringMatching(/^orders: no value is lost/),
    status: "violated",
  });
  expect(finding?.shrunk).toEqual([expect.stringMatching(/^(partition|crash|freeze) /)]);
  expect(finding?.replays.failed).toBeGreaterThan(0);
});

test("Redis: a fault on the holder of the role follows the primary", async () => {
  const faults = ["2s", "22s"].flatMap((at) => ["-fault", `partition holder:primary -at ${at} -for 8s`]);
  const { result } = await run(3, ...faults, "-duration", "32s", join(EXAMPLES, "redis/scenario.hcl"));
  expect(result.faults.map(({ operations }) => operations)).toEqual([
    ["partition eu/client-1"],
    [expect.stringMatching(/^partition (us|ap)\/client-1$/)],
  ]);
});
