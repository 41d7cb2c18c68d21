// Calls on nodes, agents and the region's own settings.
import { buffer } from "node:stream/consumers";
import { readText } from "@steppe/api-client";
import { eventually } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { jobOf, running } from "./jobs.ts";
import { first, firstChunk, rowOf, type Site, type World } from "./world.ts";

export async function namespacesAndPools({ client }: Site): Promise<void> {
  const { namespaces, nodePools } = client;
  await namespaces.upsert({ Name: "team", Meta: { a: "b" }, Capabilities: { EnabledTaskDrivers: ["raw_exec"] } });
  await client.call("PUT /v1/namespace/{id}", { id: "team", body: await namespaces.get("team") });
  await namespaces.delete("team");
  await nodePools.upsert({ Name: "gpu", Meta: { a: "b" }, NodeIdentityTTL: 3600e9 });
  await client.call("PUT /v1/node/pool/{id}", { id: "gpu", body: await nodePools.get("gpu") });
  await nodePools.delete("gpu");
  first(await nodePools.nodes("default"));
  first(await nodePools.jobs("default"));
}

export async function hostVolumes(world: Site): Promise<void> {
  const { hostVolumes, jobs } = world.client;
  const mode = { AccessMode: "single-node-writer", AttachmentMode: "file-system" } as const;
  const common = { NodeID: world.nodeId, RequestedCapabilities: [mode] };
  const created = await hostVolumes.create({ Volume: { ...common, Name: "data", PluginID: "mkdir" } });
  const HostPath = created.Volume?.HostPath;
  const registered = await hostVolumes.register({ Volume: { ...common, Name: "again", HostPath } });
  const Volumes = { data: { Name: "data", Type: "host", Source: "data", ...mode } } as const;
  await jobs.register({ Job: jobOf("store", {}, { Volumes }) });
  await running(world, "store");
  first((await hostVolumes.get(created.Volume?.ID ?? "")).Allocations);
  for (const region of world.isSteppe ? ["us", "*"] : ["us"])
    first(await hostVolumes.list({ region, query: { type: "host" } }));
  await hostVolumes.delete(registered.Volume?.ID ?? "");
}

export async function nodes({ client: { nodes }, nodeId }: Site): Promise<void> {
  const query = { node_id: nodeId };
  await nodes.stats({ query });
  await nodes.setMetadata({ Meta: { rack: "a", gone: null } }, { query });
  await nodes.metadata({ query });
  first(await nodes.allocations(nodeId));
  await nodes.evaluate(nodeId);
  await nodes.eligibility(nodeId, { Eligibility: "ineligible" });
  await nodes.drain(nodeId, { DrainSpec: { Deadline: 3600e9, IgnoreSystemJobs: true }, Meta: { why: "test" } });
  await nodes.get(nodeId);
  await nodes.list();
  await nodes.drain(nodeId, { DrainSpec: null, MarkEligible: true });
  await nodes.get(nodeId);
  await nodes.garbageCollect({ query });
}

export async function agents({ client, nodeClient, isSteppe }: Site): Promise<void> {
  for (const { agent } of [client, nodeClient]) {
    await agent.self();
    await agent.health();
    await agent.host();
    await agent.metrics();
  }
  const { agent } = client;
  expect(await agent.metrics({ query: { format: "prometheus" } })).toMatch(/^# (HELP|TYPE) /);
  const { Addr, Port } = first((await agent.members()).Members.toReversed());
  await agent.join({ query: { address: [`${Addr}:${Port}`] } });
  await nodeClient.agent.setServers({ query: { address: await nodeClient.agent.servers() } });
  await agent.schedulers();
  await agent.setSchedulerConfig(await agent.schedulerConfig());
  await agent.profile("profile", { query: { seconds: 1 } });
  await readText(await client.stream("GET /v1/agent/pprof/{id}", { id: "cmdline" }));
  for (const plain of [false, true]) {
    const lines = agent.monitor({ query: { log_level: "debug", plain } });
    await lines;
    await (isSteppe ? agent.reload() : agent.self());
    await firstChunk(lines);
  }
}

export async function operator({ client, isSteppe }: Site): Promise<void> {
  const { operator, status, system } = client;
  await operator.setAutopilotConfiguration(await operator.getAutopilotConfiguration());
  await operator.autopilotHealth();
  await operator.raftConfiguration();
  await operator.transferLeadership({ query: { address: first(await status.peers()) } });
  await status.leader();
  if (isSteppe) await status.summary();
  if (isSteppe) await status.scheduling();
  await system.reconcileSummaries();
  await system.garbageCollect();
}

/** Routes that exist only because Nomad's tools call them, and have no method of their own. */
export async function placeholders({ client, isSteppe }: Site): Promise<void> {
  if (isSteppe) await client.call("GET /v1/agent/keyring/list");
  if (isSteppe) await client.call("PUT /v1/agent/keyring/list");
  await client.call("GET /v1/volumes/claims");
  await client.call("GET /v1/plugins");
  await client.call("GET /v1/operator/license");
  await client.call("GET /v1/operator/upgrade-check/vault-workload-identity");
}

export async function purgeAndRestore({ client, cluster }: World): Promise<void> {
  const { nodes } = client.with({ region: "eu" });
  await cluster.stop("eu/client-1");
  await nodes.purge((await rowOf(nodes.list)).ID);
  const snapshot = await eventually(async () => buffer(await client.operator.saveSnapshot()));
  await client.operator.restoreSnapshot(snapshot);
}
