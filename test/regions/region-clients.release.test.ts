import { Cluster } from "steppe/testing";
import { test } from "vitest";
import { patientServers } from "../support/patient-servers.ts";
import { expectClientsOnTheirSide } from "../support/region-clients.ts";

test("in a cluster of processes, clients and probes stay on their region's side of a partition", async () => {
  await using cluster = await Cluster.start({
    regions: ["us", "eu"],
    natsNodes: 0,
    network: true,
    acl: true,
    config: patientServers,
  });
  await expectClientsOnTheirSide(cluster);
});
