import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import type { Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { simulateNodes } from "../support/simulate-nodes.ts";

const NAMES = ["us", "eu", "ap"];
const JOBS = 1_000;
const WRITERS = 10;

test("1,000 jobs roll out region by region, and reach a region that was down", async () => {
  await using cluster = await Cluster.start({ regions: NAMES, servers: 1, clients: 0, natsNodes: 0 });
  for (const name of ["us", "eu"]) await simulateNodes(cluster, cluster.region(name), 20);
  await cluster.stop("ap/server-1");
  const job = { Multiregion: { Strategy: { MaxParallel: 1 }, Regions: NAMES.map((Name) => ({ Name })) } };
  const registerFrom = async (first: number) => {
    for (let n = first; n < JOBS; n += WRITERS) {
      const Job = mockTaskJob(`job-${n}`, { group: { Update: { MinHealthyTime: 100e6 } }, job });
      expect((await cluster.region("us").requestDirect("PUT", "/v1/jobs", { Job })).status).toBe(200);
    }
  };
  const expectDeployed = (name: string) => {
    const count = async () => {
      const { body } = await cluster.region(name).requestDirect<Json[]>("GET", "/v1/deployments");
      return body.filter(({ Status }) => Status === "successful").length;
    };
    return eventually(async () => expect(await count()).toBe(JOBS));
  };

  await Promise.all(Array.from({ length: WRITERS }, (_, first) => registerFrom(first)));
  for (const name of ["us", "eu"]) await expectDeployed(name);
  await cluster.restart("ap/server-1");
  await simulateNodes(cluster, cluster.region("ap"), 20);
  await expectDeployed("ap");
});
