// What becomes of a web service when its node is lost for long, or for good.
import { Cluster } from "@steppe/cluster/testing";
import { until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call } from "../support/api.ts";
import { expectAll, type Instance, serve, serving, visit } from "../support/web-service.ts";

const NODE = "us/client-1";

test("exactly one instance runs after a long freeze, a wiped node, and wiped servers", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 1, natsNodes: 0 });
  const { http } = cluster.region("us");
  const ends = (instance: Instance) => until("it ends", async () => (await visit(instance)) === "ECONNREFUSED");
  // Raise the log index, so that the index that the node has seen stays ahead of the wiped server's new log.
  for (let n = 0; n < 300; n++) await call("PUT", `${http}/v1/var/filler`, { Items: { n: String(n) } });
  const first = await serve(http, "web");

  await cluster.freeze(NODE);
  await until("it is lost", async () => (await call("GET", `${http}/v1/service/web`)).body.length === 0);
  await cluster.resume(NODE);
  await ends(first);
  const second = await serving(http, "web");

  for (const verb of ["crash", "wipe", "restart"]) await cluster.apply(`${verb} ${NODE}`);
  const third = await serving(http, "web");
  expect(third.allocation).not.toBe(second.allocation);

  for (const verb of ["crash", "wipe", "restart"]) await cluster.apply(`${verb} us/server-1`);
  await serve(http, "other");
  await expectAll([third], "answers");
});
