// A region crashes with its tasks. Needs only Node 20 and Steppe (docs/start/install.md):
//   node node_modules/steppe/examples/testing/crash.test.mjs
import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster, until } from "steppe/testing";

const task = { Name: "server", Driver: "raw_exec", Config: { command: "/bin/sleep", args: ["3600"] } };
const job = { ID: "web", TaskGroups: [{ Name: "web", Update: { MinHealthyTime: 1e9 }, Tasks: [task] }] };

test("a crash stops a region's tasks, and loses no write", async (t) => {
  const cluster = await Cluster.start({ regions: ["eu"] });
  t.after(() => cluster.close());
  const [node] = cluster.region("eu").clients;
  await cluster.run(job);
  assert.equal((await node.tasks()).length, 1);

  await cluster.crash("eu");
  assert.deepEqual(await node.tasks(), []);

  await cluster.restart("eu");
  await cluster.ready();
  await until("the task runs again", async () => (await node.tasks()).length === 1, { timeoutMs: 120_000 });
  await cluster.ledger.assertIntact();
});
