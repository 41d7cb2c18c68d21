// A container image under a partition. Copy this directory into a project that has Steppe (docs/start/install.md), and run there:
//   docker build -t shop:dev . && npm install --save-dev vitest@4 && npx vitest run
import { ContainerCluster } from "steppe/testing";
import { clusterTest } from "steppe/vitest";
import { expect } from "vitest";

const test = clusterTest(ContainerCluster, { regions: ["us", "eu", "ap"], natsNodes: 0, dockerJobs: true });

test("us takes over the instance of a partitioned eu", { timeout: 600_000 }, async ({ cluster }) => {
  await cluster.run(new URL("shop.nomad.hcl", import.meta.url), { vars: { image: "shop:dev" } });
  expect(await cluster.service("shop")).toMatchObject([{ region: "us" }, { region: "eu" }]);

  await cluster.partition("eu");

  const inUs = () => cluster.service("shop", { region: "us" });
  await expect.poll(inUs, { timeout: 60_000 }).toHaveLength(2);
  for (const { url } of await inUs()) expect((await fetch(`${url}/health`)).status).toBe(200);
});
