// A log rebuild that discards writes reaches the node and the server that had them.
import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { Cluster, type Part } from "@steppe/cluster";
import { expect, test } from "vitest";
import { storeOf } from "../support/acknowledged.ts";
import { runSteppe } from "../support/steppe.ts";
import { expectNewIndex, expectOnNode, ok, setWord } from "./clean-break.ts";

test("an operator rebuilds the log without the server that has the newest writes (2 servers, 1 NATS node, 1 node)", async () => {
  const config = ({ role }: { readonly role: string }) =>
    role === "server" ? { server: { bootstrap_expect: 2, heartbeat_grace: "10m" } } : {};
  await using cluster = await Cluster.start({ regions: ["us"], servers: 2, natsNodes: 1, clients: 1, config });
  const { servers, nats, clients } = cluster.region("us");
  const [[behind, ahead], [store], [node]] = [servers as [Part, Part], nats as [Part], clients as [Part]];
  await setWord(behind, "kept");
  await expectOnNode(behind, node, "kept");
  await behind.stop();
  for (let n = 0; n < 100; n++) await ok("PUT", ahead, "var/other", { Items: { n: String(n) } });
  await setWord(ahead, "discarded");
  await expectOnNode(ahead, node, "discarded");
  const before = (await ok("GET", ahead, "var/nomad/jobs/web")).index;
  await Promise.all([ahead.kill(), store.kill()]);
  await rm(storeOf(cluster, store), { recursive: true });
  await store.start();

  const started = behind.start();
  const rebuilt = await runSteppe(["operator", "log", "rebuild", "-data-dir", join(cluster.folder, behind.id, "data")]);
  expect(rebuilt.code, rebuilt.output).toBe(0);
  await started;

  await expectOnNode(behind, node, "kept");
  await expectNewIndex(behind, before, "kept");
  await ahead.start();
  await expectNewIndex(ahead, before, "kept");
  expect(await readFile(ahead.logFile, "utf8")).toContain("rebuilt without entries that this server has");
});
