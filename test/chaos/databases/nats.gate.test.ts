import { join } from "node:path";
import { expect, test } from "vitest";
import { EXAMPLES, run, violationsOf } from "./example.ts";

const SCENARIO = join(EXAMPLES, "nats/power-loss.hcl");

test("JetStream: by default, a power loss of all three replicas loses acknowledged messages", async () => {
  const { result } = await run(3, SCENARIO);
  expect(violationsOf(result).orders?.text).toMatch(/acknowledged values are missing from all 3 final reads/);
  expect(result.faults[0]?.damage?.filter(({ path }) => path.endsWith("orders/msgs/1.blk"))).toHaveLength(3);
});
