// Faults from the web page, on a cluster that has its own network.
import { formatOperation } from "@steppe/cluster/operations";
import { expect, test } from "vitest";
import { startStage } from "./browser.ts";
import { degradeAndHeal, partitionAndHeal, runInEu } from "./region-pages.ts";

test("with a network, Partition reaches tasks, and the link shows its latency and faults", async () => {
  await using stage = await startStage({
    regions: ["us", "eu"],
    servers: 1,
    clients: 0,
    natsNodes: 0,
    latency: "20ms",
  });
  const tab = await stage.open("us");
  const faults = () => stage.cluster.faults.map(({ operation }) => formatOperation(operation));
  const links = tab.getByRole("region", { name: "Links between regions" });
  const eu = tab.getByRole("region", { name: "Region eu" });
  await links.getByText("standing latency of 20 ms each way").waitFor();
  expect(await tab.getByText(/does not affect tasks|start the cluster with/).count()).toBe(0);

  await eu.getByRole("button", { name: "Partition" }).click();
  await links.getByText("partition: affects tasks too").waitFor();
  await eu.getByText("unreachable", { exact: true }).waitFor();
  expect(faults()).toEqual(["partition eu"]);
  await eu.getByRole("button", { name: "Heal" }).click();
  await eu.getByText("reachable", { exact: true }).waitFor();

  await tab.getByLabel("Operation", { exact: true }).selectOption("degrade");
  await tab.getByLabel("latency", { exact: true }).fill("30ms");
  await tab.getByLabel("jitter", { exact: true }).fill("5ms");
  await tab.getByRole("button", { name: "Apply" }).click();
  await links.getByText("degrade: 30 ms ± 5 ms added each way, affects tasks too").waitFor();
  expect(faults()).toEqual(["degrade us eu -latency 30ms -jitter 5ms"]);
  expect(stage.complaints).toEqual([]);
});

test("Regions, Jobs, Nodes and Topology show a region during and after partition and degrade", async () => {
  const regions = [{ name: "us", clients: 0 }, "eu"];
  await using stage = await startStage({ regions, servers: 1, clients: 1, natsNodes: 0, network: true, acl: true });
  await runInEu(stage.cluster);
  const page = await stage.open("us");
  await partitionAndHeal(page);
  await degradeAndHeal(page, stage.cluster);
  expect(stage.complaints).toEqual([]);
});
