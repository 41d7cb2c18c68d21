// Regional failover between replicated regions, and in the example scenario.
import { join } from "node:path";
import { describeResult, runChaos } from "@steppe/chaos";
import { Cluster, Controls } from "@steppe/cluster";
import { expect, test } from "vitest";
import { EXAMPLES } from "../support/chaos-command.ts";
import { REGIONS, runWeb, tasksOutsideEu, untilLive } from "./regional-failover.ts";

test("a region's crash is reported, and its instances are taken over (3 regions of 3 servers)", async () => {
  await using cluster = await Cluster.start({ regions: REGIONS, servers: 3 });
  await runWeb(cluster);
  const original = await tasksOutsideEu(cluster);

  const { lines } = await new Controls(cluster).perform({ kind: "crash", target: "eu" });
  await untilLive(cluster, [3, 0, 3]);

  expect(lines).toContain("The tasks of 2 allocations in eu stopped.");
  expect(lines).toContain('Job "web" has failover enabled, so allocations may move after this report.');
  expect(await tasksOutsideEu(cluster)).toEqual(expect.arrayContaining(original));
  await expect(cluster.apply("drain eu")).rejects.toThrow("cannot drain eu: none of its servers can accept writes");
});

test("the example of failover, failback and a drain passes", async () => {
  await using cluster = await Cluster.start({ regions: REGIONS });
  const result = await runChaos(cluster, join(EXAMPLES, "failover.hcl"));
  expect(result.verdict, describeResult(result)).toBe("passed");
});
