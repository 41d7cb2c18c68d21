// A job's logs across regions, on a real cluster.
import { Client } from "@steppe/api-client";
import { Cluster } from "@steppe/cluster";
import { until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { NO_READ_REPLICAS } from "../support/no-read-replicas.ts";
import { runSteppe } from "../support/steppe.ts";
import { counting, expectCounted, tailOf } from "./log-cases.ts";
import { shellJob } from "./shell-job.ts";

test("no line is lost or repeated through a region that joins, a rollout, a killed server and a cut region", async () => {
  await using cluster = await Cluster.start({
    regions: ["us", "eu"],
    servers: 2,
    clients: 1,
    config: () => NO_READ_REPLICAS,
  });
  const { servers } = cluster.region("us");
  const client = new Client({ address: servers.map(({ http }) => http), env: {} });
  const register = (version: number, ...regions: string[]) => {
    const Multiregion = { Regions: regions.map((Name) => ({ Name, Count: 1 })) };
    return client.jobs.register({ Job: shellJob("web", `${counting(0.1)} # ${version}`, { Multiregion }) });
  };
  await using tail = tailOf(client, "web", { tail: 0 });
  const output = (region: string) => tail.lines.filter((it) => it.region === region && it.type === "stdout");
  const goesOn = async (region: string) => {
    const { length } = output(region);
    await until(`more lines from ${region}`, () => output(region).length > length + 10);
  };

  // At first it runs only where the client is not.
  await register(0, "eu");
  await goesOn("eu");
  await register(1, "eu", "us");
  await until("the rollout", () => tail.byAllocation().length === 3);
  for (const server of servers) {
    await server.kill();
    await Promise.all([goesOn("us"), goesOn("eu")]);
    await server.start();
  }

  const reported = tail.errors().length;
  await cluster.apply("cut eu");
  await until("the error", () =>
    tail
      .errors()
      .slice(reported)
      .some(({ region }) => region === "eu"),
  );
  await goesOn("us");
  const env = { NOMAD_ADDR: servers[0]?.http };
  const { code, output: printed } = await runSteppe(["job", "logs", "-n", "1", "web"], env);
  expect(printed).toMatch(/^us\/\w{8}\/task \| \d+$/m);
  expect(printed).toMatch(/^eu \| steppe: cannot list the allocations: /m);
  expect(code).toBe(1);
  await cluster.apply("heal");
  await goesOn("eu");
  await client.jobs.deregister("web", { query: { global: true } });
  await expectCounted(tail, 3);
});
