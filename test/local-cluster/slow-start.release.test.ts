// What a start says when a process does not come up.
import { join } from "node:path";
import { Cluster } from "@steppe/cluster";
import { until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { folder, processIn, SMALL, steppe, useFolders } from "./background-cluster.ts";

useFolders();

test("`up` keeps naming the processes that it waits for", async () => {
  const up = steppe("up", ...SMALL);
  let progress = "";
  up.child.stderr?.on("data", (text) => (progress += text));
  const server = await processIn(join(folder, "us/server-1/process.json"), (text) => JSON.parse(text).identity.pid);
  process.kill(server.pid, "SIGSTOP");

  await until("up says what it waits for", () => /Still waiting: .*us\/server-1/.test(progress));

  process.kill(server.pid, "SIGCONT");
  expect(await up).toMatchObject({ code: 0 });
});

test("the wait for a region gives up with the reason in its message", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], natsNodes: 0, logFolder: false });
  const [{ ID: id = "" } = {}] = await cluster.api.call("GET /v1/nodes");
  await cluster.cut("us/client-1");
  await cluster.api.call("PUT /v1/node/{id}/purge", { id });

  await expect(cluster.ready(1)).rejects.toThrow("us/server-1 is ready: us/server-1 has 0 of 1 nodes ready");
});
