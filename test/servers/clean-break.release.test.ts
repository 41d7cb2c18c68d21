// A restore or a log rebuild reaches every reader of the region. Catches: a query or stream that stays on the
// discarded state, an earlier index that blocks, and a node that keeps a discarded secret, job version or stop.

import { readFile, rm } from "node:fs/promises";
import { join } from "node:path";
import { Cluster, type ClusterProcess } from "@steppe/cluster";
import { silentLogger } from "@steppe/model";
import { EventStreamRequest, QueryOptions } from "@steppe/proto";
import { createChannels, createServerClient } from "@steppe/rpc";
import { createClock } from "@steppe/runtime";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { storeOf } from "../support/acknowledged.ts";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { runSteppe } from "../support/steppe.ts";
import { expectNewIndex, expectOnNode, ok, setWord, WAIT } from "./clean-break.ts";

/** Longer than the test, so that only the server can end a gRPC stream. */
const HELD_MS = 3_600_000;
/** Stopped after the snapshot. */
const STOPPED_JOBS = { service: {}, batch: { type: "batch" }, system: { type: "system" }, collected: {} };

const wordOfJob = (job: Json): string => job.TaskGroups[0].Services[0].Tags[0];

/** Resolves with the ID of the job's allocation of that client status. */
async function expectAllocation(agent: ClusterProcess, job: string, status: string): Promise<string> {
  return await eventually(`${job} is ${status}`, async () => {
    const { body } = await ok("GET", agent, `allocations?filter=JobID==${job} and ClientStatus==${status}`);
    expect(body).toHaveLength(1);
    return body[0].ID;
  });
}

interface OpenStream {
  readonly lines: Json[];
  readonly ended: Promise<void>;
}

async function openStream({ http }: ClusterProcess, params: string): Promise<OpenStream> {
  const { status, body } = await fetch(`${http}/v1/event/stream?topic=Variable&index=now&${params}`);
  expect(status).toBe(200);
  const lines: Json[] = [];
  const read = async () => {
    let rest = "";
    for await (const text of body?.pipeThrough(new TextDecoderStream()) ?? []) {
      const parts = (rest + text).split("\n");
      rest = parts.pop() ?? "";
      lines.push(...parts.map((line) => JSON.parse(line)));
    }
  };
  const ended = read();
  ended.catch(() => undefined);
  return { lines, ended };
}

/** Opens queries and streams of `us` through an agent. The returned function checks how each has ended. */
async function watch(cluster: Cluster, agent: ClusterProcess, word: string): Promise<() => Promise<void>> {
  const block = async (path: string) => {
    const { index } = await ok("GET", agent, path);
    const answer = call("GET", `${agent.http}/v1/${path}&index=${index}&${WAIT}`);
    answer.catch(() => undefined);
    return { answer };
  };
  const variable = await block("var/nomad/jobs/web?region=us");
  const everywhere = await block("vars?region=*");
  const stream = await openStream(agent, "region=us");
  const overGrpc = agent.role === "server" ? await watchOverGrpc(cluster, agent, word) : undefined;
  return async () => {
    const { status, body } = await variable.answer;
    if (status === 200) expect(body.Items).toEqual({ word });
    else expect([500, 503]).toContain(status);
    await everywhere.answer;
    await stream.ended;
    expect(stream.lines.at(-1)).toHaveProperty("Error");
    await overGrpc?.();
  };
}

async function watchOverGrpc(cluster: Cluster, server: ClusterProcess, word: string): Promise<() => Promise<void>> {
  const channels = createChannels({ clock: createClock(), logger: silentLogger });
  onTestFinished(() => channels.close());
  const { variables, events } = createServerClient(() => [cluster.process(server.id).rpc], server.region, channels);
  const held = { signal: new AbortController().signal, timeoutMs: HELD_MS };
  const get = (MinQueryIndex: number) =>
    variables.get({ Query: QueryOptions.create({ Region: "us", MinQueryIndex }), Path: "nomad/jobs/web" }, held);
  const query = Promise.allSettled([get((await get(0)).Meta?.Index ?? 0)]);
  const request = EventStreamRequest.create({ Query: { Region: "us" }, FromNow: true });
  const batches = events.stream(request, held)[Symbol.asyncIterator]();
  await batches.next();
  const read = async () => {
    while (!(await batches.next()).done);
  };
  const stream = Promise.allSettled([read()]);
  return async () => {
    const [result] = await query;
    if (result.status === "fulfilled") expect(result.value.Variable?.Items).toEqual({ word });
    expect(await stream).toMatchObject([{ status: "rejected" }]);
  };
}

async function save({ http }: ClusterProcess): Promise<() => Promise<void>> {
  const file = await (await fetch(`${http}/v1/operator/snapshot`)).arrayBuffer();
  return async () => {
    const response = await fetch(`${http}/v1/operator/snapshot`, { method: "PUT", body: file });
    expect(response.status, await response.text()).toBe(200);
  };
}

test.each([
  { kind: "the embedded log", natsNodes: 0, servers: 1 },
  { kind: "JetStream", natsNodes: 1, servers: 2 },
] as const)(
  "a restore on $kind reaches every server, a node and another region ($servers + 1 servers, 1 node)",
  async ({ natsNodes, servers }) => {
    const regions = [
      { name: "us", servers, natsNodes, clients: 1 },
      { name: "eu", servers: 1, natsNodes: 0, clients: 0 },
    ] as const;
    await using cluster = await Cluster.start({ regions });
    const us = cluster.region("us");
    const [first, node, far] = [
      cluster.process("us/server-1"),
      cluster.process("us/client-1"),
      cluster.process("eu/server-1"),
    ];
    await setWord(first, "kept");
    await expectOnNode(first, node, "kept");
    const stopped = new Map<string, string>();
    for (const [job, parts] of Object.entries(STOPPED_JOBS)) {
      await ok("PUT", first, "jobs", { Job: mockTaskJob(job, parts) });
      stopped.set(job, await expectAllocation(first, job, "running"));
    }
    const restore = await save(first);
    for (const job of stopped.keys()) await ok("DELETE", first, `job/${job}`);
    for (const job of stopped.keys()) await expectAllocation(first, job, "complete");
    await eventually("the node has collected an allocation", async () => {
      await call("GET", `${node.http}/v1/client/allocation/${stopped.get("collected")}/gc`);
      expect((await call("GET", `${node.http}/v1/client/fs/ls/${stopped.get("collected")}`)).status).not.toBe(200);
    });
    await setWord(first, "discarded");
    await expectOnNode(first, node, "discarded");
    const before = (await ok("GET", first, "var/nomad/jobs/web")).index;
    const replicaPath = "job/web?region=us&max_stale=1h";
    const replicaIndex = await eventually("the read replica has the job", async () => {
      const { headers, body } = await ok("GET", far, replicaPath);
      expect([headers["steppe-copied-regions"], wordOfJob(body)]).toEqual(["us", "discarded"]);
      // Its deployment changes the job once more.
      expect(body.Stable).toBe(true);
      return body.ModifyIndex;
    });
    const ofReplica = call("GET", `${far.http}/v1/${replicaPath}&index=${replicaIndex}&${WAIT}`);
    ofReplica.catch(() => undefined);
    const agents = [...us.servers, node, far];
    const watchers = await Promise.all(agents.map((agent) => watch(cluster, agent, "kept")));
    const merged = await openStream(far, "region=*");
    const mergedHere = await openStream(first, "region=*");

    await restore();

    for (const server of us.servers) {
      expect((await ok("GET", server, "var/nomad/jobs/web")).body.Items).toEqual({ word: "kept" });
    }
    for (const expectEnded of watchers) await expectEnded();
    await mergedHere.ended;
    expect(wordOfJob((await ofReplica).body)).toBe("kept");
    await expectOnNode(first, node, "kept");
    for (const [job, id] of stopped) {
      await expectAllocation(first, job, "complete");
      expect(await expectAllocation(first, job, "running")).not.toBe(id);
    }
    const resumed = await call("GET", `${first.http}/v1/event/stream?index=${before + 1}`);
    expect([resumed.status, resumed.text]).toEqual([400, expect.stringContaining("no longer in the log")]);
    for (const agent of agents) await expectNewIndex(agent, before, "kept");
    await eventually("the stream of all regions reports the gap, and goes on", async () => {
      const lines = merged.lines.filter(({ Region }) => Region === "us");
      const gap = lines.findIndex(({ Missing = "" }) => Missing.includes("no longer in the log"));
      expect(gap).not.toBe(-1);
      expect(lines.slice(gap).some(({ Events }) => Events?.[0].Key === "other")).toBe(true);
    });
  },
);

test("an automatic log rebuild ends queries and streams (2 servers, 1 NATS node)", async () => {
  const config = () => ({ server: { bootstrap_expect: 2 } });
  await using cluster = await Cluster.start({ regions: ["us"], servers: 2, natsNodes: 1, clients: 0, config });
  const { servers, nats } = cluster.region("us");
  const [[first], [store]] = [servers as [ClusterProcess], nats as [ClusterProcess]];
  const before = (await ok("PUT", first, "var/nomad/jobs/web", { Items: { word: "kept" } })).body.ModifyIndex;
  await ok("PUT", first, "var/other", { Items: { word: "kept" } });
  const watchers = await Promise.all(servers.map((server) => watch(cluster, server, "kept")));

  await store.kill();
  await rm(storeOf(cluster, store), { recursive: true });
  await store.start();

  for (const expectEnded of watchers) await expectEnded();
  for (const server of servers) await expectNewIndex(server, before, "kept");
});

test("no write from before a restore appears in the restored state of an embedded log (1 server)", async () => {
  await using cluster = await Cluster.start({ regions: ["us"], servers: 1, natsNodes: 0, clients: 0 });
  const server = cluster.process("us/server-1");
  await ok("PUT", server, "var/first", { Items: { word: "kept" } });
  const keys = (await ok("GET", server, "operator/keyring/keys")).body;
  const restore = await save(server);
  for (let round = 0; round < 8; round++) {
    await ok("PUT", server, "operator/keyring/rotate");
    let isRestored = false;
    const acknowledged = new Set(["first"]);
    const write = async (writer: number) => {
      for (let n = 0; !isRestored; n++) {
        const path = `w/${writer}/${n}`;
        const { status } = await call("PUT", `${server.http}/v1/var/${path}`, { Items: { word: "new" } });
        if (status === 200) acknowledged.add(path);
      }
    };
    const writers = Array.from({ length: 8 }, (_, writer) => write(writer));
    await restore();
    isRestored = true;
    await Promise.all(writers);
    const stored: string[] = (await ok("GET", server, "vars")).body.map(({ Path }: Json) => Path);
    expect(stored.filter((path) => !acknowledged.has(path))).toEqual([]);
    expect((await ok("GET", server, "operator/keyring/keys")).body).toEqual(keys);
  }
});

test("an operator rebuilds the log without the server that has the newest writes (2 servers, 1 NATS node, 1 node)", async () => {
  const config = ({ role }: { readonly role: string }) =>
    role === "server" ? { server: { bootstrap_expect: 2, heartbeat_grace: "10m" } } : {};
  await using cluster = await Cluster.start({ regions: ["us"], servers: 2, natsNodes: 1, clients: 1, config });
  const { servers, nats, clients } = cluster.region("us");
  const [[behind, ahead], [store], [node]] = [
    servers as [ClusterProcess, ClusterProcess],
    nats as [ClusterProcess],
    clients as [ClusterProcess],
  ];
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
  expect(await readFile(ahead.logFile, "utf8")).toContain("were lost when the region's log was rebuilt");
});
