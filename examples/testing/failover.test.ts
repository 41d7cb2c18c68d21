// A region is partitioned, on real processes. Copy this file into a project that has Steppe (docs/start/install.md), and run:
//   npm install --save-dev vitest@4 && npx vitest run
// vitest 4 runs on Node 20; later versions need a later Node.
import { Cluster, observe, until } from "steppe/testing";
import { clusterTest } from "steppe/vitest";
import { expect } from "vitest";

const test = clusterTest(Cluster, { regions: ["us", "eu"] });

const job = {
  ID: "web",
  Type: "service",
  TaskGroups: [
    {
      Name: "web",
      Count: 2,
      Update: { MaxParallel: 0 },
      Tasks: [{ Name: "server", Driver: "raw_exec", Config: { command: "/bin/sleep", args: ["3600"] } }],
    },
  ],
};

test("a partitioned eu keeps running, requests for it fail fast, and us reaches it afterwards", async ({ cluster }) => {
  const [us, eu] = [cluster.region("us"), cluster.region("eu")];
  await cluster.run(job, { region: "eu" });

  cluster.cut("eu");
  const answer = async () => (await us.request("GET", "/v1/jobs?region=eu")).text;
  await until("us has noticed", async () => (await answer()) === "No path to region");
  const refused = await us.request("PUT", "/v1/job/web?region=eu", { Job: job });
  expect(refused).toMatchObject({ status: 500, text: "No path to region" });
  expect(await cluster.liveAllocations("eu")).toHaveLength(2);

  cluster.heal();
  await until("us reaches eu again", async () => (await us.request("GET", "/v1/job/web?region=eu")).status === 200);

  const [effect] = await observe([eu], () => cluster.kill("eu/server-1"));
  expect(effect).toMatchObject({ region: "eu", isWritable: true, lost: 0 });
}, 600_000);
