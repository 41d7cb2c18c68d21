// What becomes of a request to remove a NATS node. A subscriber stands in for the leader of the metadata group.
import { silentLogger } from "@steppe/model";
import { expect, onTestFinished, test } from "vitest";
import { startNats } from "../testing/nats-server.ts";
import { removeNode } from "./nats-admin.ts";
import { connectNats } from "./nats-connection.ts";

test.each([
  ["is never answered", undefined, "outcome-unknown"],
  ["is refused", { error: { code: 503, err_code: 10008 } }, "no-quorum"],
])("a removal that %s", async (_, response, code) => {
  await using nats = await startNats();
  const connection = await connectNats({ servers: [nats.url], name: "test", logger: silentLogger });
  onTestFinished(() => connection.close());
  // Take the request out of JetStream's sight, as a leader that has lost its majority leaves it unanswered.
  const system = Object.assign(Object.create(connection) as typeof connection, {
    request: (...[, ...rest]: Parameters<typeof connection.request>) => connection.request("remove", ...rest),
  });
  await expect(removeNode(system, "lost")).rejects.toMatchObject({ code: "no-quorum" });

  connection.subscribe("remove", {
    callback: (_, message) => void (response && message.respond(JSON.stringify(response))),
  });
  await expect(removeNode(system, "lost")).rejects.toMatchObject({ code });
});
