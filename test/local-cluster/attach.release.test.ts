// Tests that attach to the cluster of `steppe cluster up`.
import { AttachedCluster, callControls } from "@steppe/cluster";
import { until } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { apply, folder, json, SMALL, signalHolder, steppe, useFolders } from "./background-cluster.ts";
import { job, STUBBORN } from "./reset.ts";

useFolders();

const group = { Update: { MinHealthyTime: 1e6 }, Networks: [{ DynamicPorts: [{ Label: "http" }] }] };
const idsIn = async ({ api }: AttachedCluster) => (await api.call("GET /v1/jobs")).map(({ ID }) => ID);

test("without a cluster, the error says how to start one", async () => {
  await expect(AttachedCluster.attach({ folder })).rejects.toThrow(
    `cannot attach to ${folder}: no cluster is running: start one with \`steppe cluster up\``,
  );
});

test("a test leaves what it found, and takes its own faults and jobs with it", async () => {
  await json("up", ...SMALL, "-acl", "-network");
  const first = await AttachedCluster.attach({ folder });
  await first.api.call("PUT /v1/jobs", { body: { Job: job("mine", { group }) } });
  await first.api.call("PUT /v1/var/{id}", { id: "mine", body: { Items: { a: "1" } } });
  await first.close();
  await apply({ kind: "slow", target: "us/client-1", from: "us/server-1", latencyMs: 1 });

  const cluster = await AttachedCluster.attach({ folder });
  const config = {
    command: process.execPath,
    args: ["-e", "http.createServer((_, r) => r.end('hi')).listen(process.env.NOMAD_PORT_http)"],
  };
  const Services = [{ Name: "web", Provider: "nomad", PortLabel: "http" }];
  await cluster.run(job("web", { driver: "raw_exec", config, group: { ...group, Services } }));
  await cluster.run(job("stubborn", { ...STUBBORN, group }));
  await cluster.run(job("mine", { group, count: 2 }));
  await expect(cluster.run(job("too-large", { cpu: 1e7 }))).rejects.toThrow("too-large");
  const [{ url = "" } = {}] = await cluster.service("web");
  expect(await until("web answers", async () => (await fetch(url)).text())).toBe("hi");
  expect(await cluster.ledger.assertIntact()).toMatchObject({ lost: 0 });
  const server = cluster.process("us/server-1");
  await cluster.apply("api-refuse us");
  await cluster.kill("us/leader");
  expect([server.state, server.pid, cluster.faults.length]).toEqual(["killed", undefined, 3]);
  await cluster.close();

  await using next = await AttachedCluster.attach({ folder });
  expect(next.faults).toMatchObject([{ operation: { kind: "slow" } }]);
  expect(await idsIn(next)).toEqual(["mine"]);
  expect(await next.api.call("GET /v1/vars")).toMatchObject([{ Path: "mine" }]);
  expect(await next.liveAllocations("us")).toEqual([]);
  await expect(cluster.kill("us")).rejects.toThrow("the cluster is closed");
});

test("tests take turns, and only one that asks for it wipes the cluster", async () => {
  await json("up", ...SMALL);
  const first = await AttachedCluster.attach({ folder });
  await first.api.call("PUT /v1/jobs", { body: { Job: job("mine") } });
  await first.reset();
  await expect(callControls(folder, "POST", "/v1/reset")).rejects.toThrow("a chaos run or a test is using it");
  const second = AttachedCluster.attach({ folder, wipe: true });
  const signal = AbortSignal.abort();
  await expect(AttachedCluster.attach({ folder, wipe: true, signal })).rejects.toThrow("aborted");
  expect(await idsIn(first)).toEqual(["mine"]);
  await first.close();

  await using wiping = await second;
  expect(await idsIn(wiping)).toEqual([]);
  await wiping.run(job("web", { group }));
  await wiping.crash("us");
  await wiping.reset();
  expect([wiping.faults, await idsIn(wiping)]).toEqual([[], []]);
});

test("a cluster whose background process was replaced can still be wiped", async () => {
  await json("up", ...SMALL);
  await apply({ kind: "api-refuse", target: "us" });
  await signalHolder("SIGKILL");

  await (await AttachedCluster.attach({ folder, wipe: true })).close();

  expect((await steppe("status")).code).toBe(0);
});
