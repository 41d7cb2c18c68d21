// The members of a service find each other across regions, and are not restarted when one of the regions is lost.

import { readFileSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { startSteppe } from "../support/steppe.ts";
import { ask, peer, register, startPeerInEu, startReader } from "./all-regions-lookup.ts";

test("a template and the CLI keep a lost region's instances (2 regions, access control)", async () => {
  await using cluster = await Cluster.start({ regions: ["us", "eu"], servers: 1, natsNodes: 0, acl: true });
  await startPeerInEu(cluster);
  const reader = await startReader(cluster);
  await eventually(async () => expect(await reader()).toBe("eu:a running, 0 restarts"));

  await cluster.crash("eu");
  const env = { NOMAD_ADDR: cluster.region("us").http, NOMAD_TOKEN: cluster.token };
  const command = await startSteppe(["service", "info", "-all", "peer"], env);
  await command.ended;
  const printed = command.lines.map(({ msg }) => msg).join("\n");
  expect(printed).toMatch(/Region +Job ID.*\neu +a /);
  expect(printed).toContain("Region eu is served from a read replica");

  // This change is the only one that restarts the task.
  await register(cluster, "us", peer("b"));
  await eventually(async () => expect(await reader()).toBe("eu:a us:b running, 1 restarts"));
});

const REGIONS = ["us", "eu", "ap"];

test("a template keeps a lost region's instances through agent restarts, until that region is removed", async () => {
  await using cluster = await Cluster.start({ regions: ["us", "eu"], servers: 2, acl: true });
  await startPeerInEu(cluster);
  await cluster.crash("eu");
  const reader = await startReader(cluster);
  await eventually(async () => expect(await reader()).toBe("eu:a running, 0 restarts"));

  for (const process of ["server-1", "server-2", "client-1"]) await cluster.restart(`us/${process}`);
  expect((await ask(cluster, "us", "service/peer?all")).headers["steppe-missing-regions"]).toBe("eu");
  await register(cluster, "us", peer("b"));
  await eventually(async () => expect(await reader()).toBe("eu:a us:b running, 1 restarts"));

  const url = `${cluster.region("us").http}/v1/operator/region/eu`;
  const remove = () => call("DELETE", url, undefined, { headers: { "X-Nomad-Token": cluster.token ?? "" } });
  await eventually(async () => expect(await remove()).toMatchObject({ status: 200 }));
  await eventually(async () => expect(await reader()).toBe("us:b running, 2 restarts"));
});

/** Resolves with whether the region's member acknowledged the write. */
async function put(cluster: Cluster, region: string, key: string): Promise<boolean> {
  return (await etcd(cluster, region, "put", { key: btoa(key) }))?.header !== undefined;
}

/** Undefined if the member does not respond. */
async function etcd(cluster: Cluster, region: string, method: string, body: object): Promise<Json> {
  try {
    const [{ Address, Port }] = (await ask(cluster, region, "service/etcd")).body;
    const socket = await cluster.connect(Address, Port);
    const options = { method: "POST", path: `/v3/kv/${method}`, createConnection: () => socket };
    return await new Promise((resolve, reject) => {
      request(options, (response) => resolve(json(response)))
        .on("error", reject)
        .end(JSON.stringify(body));
    });
  } catch {
    return undefined;
  }
}

async function untilWritable(cluster: Cluster, regions: readonly string[], key: string): Promise<void> {
  for (const region of regions)
    await eventually(async () => expect(await put(cluster, region, `${key}/${region}`)).toBe(true));
}

async function startEtcd(cluster: Cluster): Promise<void> {
  const JobHCL = readFileSync(join(import.meta.dirname, "../../examples/etcd/etcd.nomad.hcl"), "utf8");
  const { body: Job } = await ask(cluster, "us", "jobs/parse", { JobHCL, Canonicalize: true });
  expect((await ask(cluster, "us", "jobs", { Job })).body.Warnings).toBe("");
  await untilWritable(cluster, REGIONS, "before");
}

async function lastKnownRegions(cluster: Cluster, region: string): Promise<unknown> {
  return (await ask(cluster, region, "service/etcd-peer?all")).headers["steppe-copied-regions"];
}

/** Compares times, because the servers may hear of the restarts that formed the cluster only after it accepts writes. */
async function expectNoStartSince(cluster: Cluster, regions: readonly string[], sinceMs: number): Promise<void> {
  for (const region of regions) {
    const tasks = (await ask(cluster, region, "job/etcd/allocations")).body.map((it: Json) => it.TaskStates.etcd);
    expect(tasks, region).toMatchObject([{ State: "running" }]);
    const starts = tasks[0].Events.filter(({ Type }: Json) => Type === "Started");
    expect(starts.at(-1).Time / 1e6, region).toBeLessThanOrEqual(sinceMs);
  }
}

/** Writes through us and ap for longer than a template's default `wait` and `splay`, which delay a restart. */
async function keepWriting(cluster: Cluster): Promise<void> {
  for (const endMs = performance.now() + 15_000; performance.now() < endMs; ) {
    for (const region of ["us", "ap"]) expect(await put(cluster, region, "steady"), region).toBe(true);
  }
}

async function expectKeysInEu(cluster: Cluster, ...keys: string[]): Promise<void> {
  for (const key of keys)
    expect(await etcd(cluster, "eu", "range", { key: btoa(key) }), key).toMatchObject({ count: "1" });
}

test("the etcd example: the crash and return of eu restart no other member", async () => {
  await using cluster = await Cluster.start({ regions: REGIONS, servers: 1, natsNodes: 0 });
  await startEtcd(cluster);
  const formedMs = Date.now();

  await cluster.crash("eu");
  await eventually(async () => expect(await lastKnownRegions(cluster, "us")).toBe("eu"));
  await untilWritable(cluster, ["us", "ap"], "during");
  await keepWriting(cluster);

  await cluster.restart("eu");
  await untilWritable(cluster, REGIONS, "after");
  await keepWriting(cluster);
  await expectKeysInEu(cluster, "before/eu", "during/us", "during/ap");
  await expectNoStartSince(cluster, ["us", "ap"], formedMs);
});

test("the etcd example: while eu is partitioned, only eu's member rejects writes, and none restarts", async () => {
  await using cluster = await Cluster.start({ regions: REGIONS, servers: 1, natsNodes: 0, network: true });
  await startEtcd(cluster);
  const formedMs = Date.now();

  await cluster.partition("eu");
  expect(await etcd(cluster, "eu", "put", { key: btoa("minority") })).toMatchObject({
    error: expect.stringMatching(/^etcdserver: request timed out/),
  });
  await eventually(async () => expect(await lastKnownRegions(cluster, "us")).toBe("eu"));
  await eventually(async () => expect(await lastKnownRegions(cluster, "eu")).toBe("ap, us"));
  await untilWritable(cluster, ["us", "ap"], "during");
  await keepWriting(cluster);

  await cluster.heal();
  await untilWritable(cluster, REGIONS, "after");
  await eventually(async () => expect(await lastKnownRegions(cluster, "eu")).toBeUndefined());
  await keepWriting(cluster);
  await expectKeysInEu(cluster, "before/eu", "during/us", "during/ap");
  await expectNoStartSince(cluster, REGIONS, formedMs);
});
