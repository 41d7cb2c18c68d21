import { jetstreamManager } from "@nats-io/jetstream";
import { silentLogger as logger } from "@steppe/model";
import { eventually, until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { startNatsCluster } from "../testing/nats-server.ts";
import { connectNats } from "./nats-connection.ts";
import { lacksNodesFor, streamNames } from "./region-logs.ts";

test("a probe finds that NATS lacks a node for three replicas, and leaves no stream behind", async () => {
  await using nats = await startNatsCluster(3, "outside");
  await using connection = await connectNats({ servers: nats.urls.slice(0, 1), name: "test", logger });
  const manager = await jetstreamManager(connection, { checkAPI: false });
  await eventually(() => manager.streams.add({ name: "other", num_replicas: 3 }));
  expect(await lacksNodesFor(connection, "eu", 3)).toBe(false);
  expect(await streamNames(manager)).toEqual(["other"]);

  await Promise.all(nats.servers.map((it) => it.kill()));
  await Promise.all(nats.servers.slice(0, 2).map((it) => it.restart()));
  await until("the probe is refused", () => lacksNodesFor(connection, "eu", 3));
});
