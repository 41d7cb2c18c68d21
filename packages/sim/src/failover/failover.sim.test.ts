import { expect, test } from "vitest";
import { run } from "../run.ts";
import { failoverPlanOf } from "./plan.ts";

/** `npm run sim -- --failover` runs more. In the last, a region returns while another one drains. */
const SEEDS = [1, 2, 5, 8, 9, 10, 20_261_318];

test.each(SEEDS)("simulator: regional failover keeps its promises in seed %i", { timeout: 300_000 }, async (seed) => {
  const { failures } = await run(failoverPlanOf(seed));
  expect(failures).toEqual([]);
});

// The others decide to fail back about 2.5 s after the first drain has ended, by reports that are older than the second.
test.each([2250, 2500])("simulator: a drain %i ms after the last one keeps the total", async (pauseMs) => {
  const plan = failoverPlanOf(3, "drain");
  const region = plan.failover?.commands[0]?.region ?? "";
  const commands = [20_000, 25_000, 25_000 + pauseMs, 33_000].map(
    (atMs, n) => ({ kind: n % 2 === 0 ? "drain" : "undrain", region, atMs }) as const,
  );
  const failover = plan.failover && { ...plan.failover, failbackMs: 1000, commands };
  const { failures } = await run({ ...plan, calmMs: 33_000, ...(failover && { failover }) });
  expect(failures).toEqual([]);
});
