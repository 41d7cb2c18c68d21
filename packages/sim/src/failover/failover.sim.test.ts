import { expect, test } from "vitest";
import { run } from "../run.ts";
import { failoverPlanOf } from "./plan.ts";

const TITLE = "simulator: regional failover keeps its promises in seed %i";

async function keepsPromises(seed: number): Promise<void> {
  const { failures } = await run(failoverPlanOf(seed));
  expect(failures).toEqual([]);
}

// In the last, a region returns while another one drains. `npm run sim -- --failover` runs any seed.
test.each([1, 5, 10, 20_261_318])(TITLE, { timeout: 300_000 }, keepsPromises);
test.each([2, 8, 9])(TITLE, { tags: ["slow"], timeout: 300_000 }, keepsPromises);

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
