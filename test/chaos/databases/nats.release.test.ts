import { join } from "node:path";
import { expect, test } from "vitest";
import { EXAMPLES, run } from "./example.ts";

const SCENARIO = join(EXAMPLES, "nats/power-loss.hcl");

test("JetStream: with sync_interval always, a power loss loses no acknowledged message", async () => {
  const { result, history } = await run(0, "-var", "sync_interval=always", SCENARIO);
  const early = history.filter(
    ({ call, outcome, end = 0 }) => call.value && outcome === "ok" && end > 0 && end < (result.faults[0]?.startMs ?? 0),
  );
  expect(early).not.toEqual([]);
  expect(result.faults[0]?.allocations).toHaveLength(3);
});
