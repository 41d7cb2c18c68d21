import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

const NODE = "us/client-1";

test("with access control, a node that was purged while away stops its tasks, and stays out until introduced", async () => {
  const server = { min_heartbeat_ttl: "1s", heartbeat_grace: "1h" };
  await using cluster = await Cluster.start({
    regions: ["us"],
    servers: 1,
    workers: 0,
    clients: 1,
    natsNodes: 0,
    acl: true,
    config: ({ role }) => (role === "server" ? { server } : {}),
  });
  const node = cluster.process(NODE);
  const ask = async (method: string, path: string, body?: object, http = cluster.region("us").http): Promise<Json> =>
    (await call(method, `${http}/v1/${path}`, body, { headers: { "X-Nomad-Token": cluster.token ?? "" } })).body;
  const { DataDir } = (await ask("GET", "agent/self", undefined, node.http)).config;
  const introduce = async () => {
    const { JWT } = await ask("PUT", "acl/identity/client-introduction-token", {});
    await writeFile(join(DataDir, "client", "intro_token.jwt"), JWT);
  };
  const untilTasks = (count: number) => eventually(async () => expect(await node.tasks()).toHaveLength(count));
  const config = { command: "/bin/sleep", args: ["600"] };
  await ask("PUT", "jobs", { Job: mockTaskJob("web", { driver: "raw_exec", config }) });
  await untilTasks(1);
  const [{ ID }] = await ask("GET", "nodes");

  // A token from before the purge does not count.
  await introduce();
  await node.kill();
  await ask("PUT", `node/${ID}/purge`);
  expect(await node.tasks()).toHaveLength(1);
  await node.start();
  await untilTasks(0);
  expect(await ask("GET", "nodes")).toEqual([]);
  expect(await readFile(node.logFile, "utf8")).toContain("steppe node intro create -node-pool default");

  await introduce();
  await untilTasks(1);
  expect(await ask("GET", "nodes")).toMatchObject([{ ID, SchedulingEligibility: "eligible" }]);
});
