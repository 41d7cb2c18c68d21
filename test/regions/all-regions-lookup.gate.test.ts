// The members of a service find each other across regions, and are not restarted when one of the regions is lost.
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { startSteppe } from "../support/steppe.ts";
import { peer, register, startPeerInEu, startReader } from "./all-regions-lookup.ts";

test("a template and the CLI keep a lost region's instances (2 regions, access control)", async () => {
  await using cluster = await Cluster.start({ regions: ["us", "eu"], servers: 1, natsNodes: 0, acl: true });
  await startPeerInEu(cluster);
  const reader = await startReader(cluster);
  await eventually(async () => expect(await reader()).toBe("eu:a running, 0 restarts"));

  await cluster.crash("eu");
  const env = { NOMAD_ADDR: cluster.region("us").http, NOMAD_TOKEN: cluster.token };
  const command = await startSteppe(["service", "info", "-all", "peer"], env);
  await command.ended;
  const printed = command.lines.map(({ msg }) => msg).join("\n");
  expect(printed).toMatch(/Region +Job ID.*\neu +a /);
  expect(printed).toContain("Region eu is served from a read replica");

  // This change is the only one that restarts the task.
  await register(cluster, "us", peer("b"));
  await eventually(async () => expect(await reader()).toBe("eu:a us:b running, 1 restarts"));
});
