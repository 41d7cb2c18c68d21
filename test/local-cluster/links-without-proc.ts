// Run by the test beside it; prints each step that passed. Every fault names both sides, so it acts only on known callers.
import assert from "node:assert/strict";
import { existsSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Cluster, type ClusterProcess } from "@steppe/cluster";
import { connectNats } from "@steppe/log/nats";
import { silentLogger } from "@steppe/model";
import { createAuthority } from "@steppe/runtime/certificates";
import { until } from "@steppe/runtime/internal";
import { natsLogin } from "../support/nats-login.ts";

assert(!existsSync("/proc/self"));
using certificates = mkdtempDisposableSync(join(tmpdir(), "steppe-links-"));
const tls = await tlsConfig(certificates.path);
await using cluster = await Cluster.start({
  regions: [
    { name: "us", natsNodes: 3 },
    { name: "eu", natsNodes: 1 },
  ],
  servers: 1,
  clients: 0,
  config: () => ({ tls }),
});

for (const [other, region] of [
  ["us", "us"],
  ["eu/nats-1", "eu"],
] as const) {
  cluster.slow("eu/server-1", other, { latencyMs: 150 });
  const tookMs = await until(`eu writes to ${region}`, async () => {
    const begun = performance.now();
    const { status } = await cluster.region("eu").request("PUT", `/v1/var/a?region=${region}`, { Items: { a: "b" } });
    return status === 200 && performance.now() - begun;
  });
  assert(tookMs > 290, `a write by way of ${other} took ${tookMs} ms`);
  cluster.heal();
}
console.log("slow");

for (const oneWay of [false, true]) {
  cluster.cut("eu", { from: "us", oneWay });
  assert.deepEqual(await Promise.all([reaches("eu", "us"), reaches("us", "eu")]), [false, false]);
  await until("eu serves itself", () => reaches("eu", "eu"));
  cluster.heal();
  await until("the link is back", async () => (await reaches("eu", "us")) && (await reaches("us", "eu")));
  console.log(oneWay ? "one-way cut" : "cut");
}

const nodes = await Promise.all(cluster.region("us").nats.map(responder));
await until("all routes work", async () => (await routes()) === "1-2 1-3 2-3");
cluster.cut("us/nats-1", { from: "us/nats-2" });
await until("one route is cut", async () => (await routes()) === "1-3 2-3");
cluster.cut("us/nats-1", { from: "us/nats-3" });
await until("the node is cut off", async () => (await routes()) === "2-3");
cluster.heal();
await until("all routes are back", async () => (await routes()) === "1-2 1-3 2-3");
await Promise.all(nodes.map((node) => node.close()));
console.log("cut of a NATS node");

function reaches(from: string, to: string): Promise<boolean> {
  const answer = cluster.region(from).request("GET", `/v1/jobs?region=${to}`, undefined, { timeoutMs: 700 });
  return answer.then(({ status }) => status === 200).catch(() => false);
}

/** Connects a client that is not part of the cluster to a NATS node, and responds to requests for that node's name. */
async function responder({ rpc, name }: ClusterProcess) {
  const connection = await connectNats({ servers: [rpc], ...natsLogin(cluster), name: "test", logger: silentLogger });
  connection.subscribe(name, { callback: (_, message) => void message.respond() });
  return connection;
}

/** The pairs of NATS nodes between which a request is answered. */
async function routes(): Promise<string> {
  const ask = (from: number, to: number) =>
    nodes[from - 1]?.request(`us-nats-${to}`, "", { timeout: 500 }).then(
      () => [`${from}-${to}`],
      () => [],
    );
  return (await Promise.all([ask(1, 2), ask(1, 3), ask(2, 3)])).flat().join(" ");
}

async function tlsConfig(folder: string): Promise<object> {
  const authority = await createAuthority("test", 1);
  const dnsNames = ["server.us.steppe", "server.eu.steppe"];
  const { cert, key } = await authority.sign({ commonName: "test", dnsNames, ipAddresses: [], days: 1 });
  const file = (name: string, text: string): string => {
    writeFileSync(join(folder, name), text);
    return join(folder, name);
  };
  return { rpc: true, ca_file: file("ca", authority.cert), cert_file: file("cert", cert), key_file: file("key", key) };
}
