// The contract that node agents rely on, tested on the real service and on the test double of the client package.

import { openHttpRegion } from "@steppe/agent/internal";
import { packReports, silentLogger } from "@steppe/model";
import { mockJob, mockNode } from "@steppe/model/internal";
import type { NodeAgentServer } from "@steppe/node-agent";
import { createServerDouble } from "@steppe/node-agent/internal";
import {
  AllocationUpdate,
  AssignedAllocation,
  DeregisterJob,
  type NodeAllocations,
  NodeAnswer,
  Stops,
} from "@steppe/proto";
import { DEADLINE_MS } from "@steppe/runtime/internal";
import { planFor } from "@steppe/state/internal";
import { beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { createNodeAgents } from "./node-agents.ts";
import { NodeCalls } from "./node-calls.ts";
import { NodeStreams } from "./node-streams.ts";

/** A server with one job, and the actions of the scheduler and the user on that job. */
interface Subject {
  readonly server: NodeAgentServer;
  /** Resolves with the new allocation's ID. */
  place(nodeId: string): Promise<string>;
  stop(id: string, clientStatus?: "lost"): Promise<void>;
  purge(): Promise<void>;
}

const idOf = (n: number): string => `00000000-0000-4000-8000-${String(n).padStart(12, "0")}`;
const own = { NodeID: idOf(1), SecretID: "own secret" };
const other = { NodeID: idOf(2), SecretID: "other secret" };
const job = mockJob({ ID: "web" });

async function realServer(): Promise<Subject> {
  const region = await openHttpRegion();
  onTestFinished(() => region.close());
  const { replica, writer } = region;
  const streams = new NodeStreams();
  replica.applier.onDurable(({ changes }) => streams.publish(changes));
  const service = createNodeAgents({
    singletons: region.singletons,
    replica,
    writer,
    streams,
    cutOff: { refuse: () => undefined, signal: () => new AbortController().signal },
    identities: undefined,
    enforcement: "none",
    hasAcl: false,
    logger: silentLogger,
    calls: new NodeCalls(),
    servers: () => [],
    heard: () => undefined,
    heartbeatTtlMs: () => 10_000,
  });
  const call = (signal: AbortSignal) => ({ signal, timeoutMs: DEADLINE_MS });
  let placed = 0;
  const plan = async (rows: [number, string][]) => {
    const { json } = await region.register(job);
    const ledger = { state: replica.state, id: () => idOf(100 + placed) };
    return planFor(ledger, json.EvalID, "web", job.TaskGroups[0]?.Name ?? "", rows);
  };
  return {
    server: {
      register: (request, signal) => service.register(request, call(signal)),
      heartbeat: (request, signal) => service.heartbeat(request, call(signal)),
      updateAllocations: (request, signal) => service.updateAllocations(request, call(signal)),
      reportAllocations: (request, signal) => service.reportAllocations(request, call(signal)),
      signIdentity: (request, signal) => service.signIdentity(request, call(signal)),
      drain: (request, signal) => service.drain(request, call(signal)),
      takeRequests: (request, signal) => service.takeRequests(request, call(signal)),
      answer: (answer, _, signal) => service.answer(answer, call(signal)),
      watchAllocations: (request, signal) => service.watchAllocations(request, call(signal)),
    },
    async place(nodeId) {
      const name = placed++;
      await region.run({ $case: "ApplyPlan", value: await plan([[name, nodeId]]) });
      return [...replica.view.nodes.allocationsOf(nodeId)].find(({ NameIndex }) => NameIndex === name)?.ID ?? "";
    },
    async stop(id, status) {
      const stops = Stops.create({ AllocIDs: [id], DesiredStatus: "stop", ClientStatus: status ?? "" });
      await region.run({ $case: "ApplyPlan", value: { ...(await plan([])), Stops: [stops] } });
    },
    async purge() {
      const value = DeregisterJob.create({ Namespace: "default", JobID: "web", Purge: true });
      await region.run({ $case: "DeregisterJob", value });
    },
  };
}

async function standIn(): Promise<Subject> {
  const double = createServerDouble();
  const placed = new Map<string, AssignedAllocation>();
  const assign = (ID: string, fields: Partial<AssignedAllocation>): string => {
    const assigned = AssignedAllocation.create({ ...placed.get(ID), ID, JobID: "web", ...fields });
    placed.set(ID, assigned);
    double.assign(job, [assigned]);
    return ID;
  };
  return {
    server: double.connect("a"),
    place: async (NodeID) => assign(idOf(100 + placed.size), { NodeID, DesiredStatus: "run", ClientStatus: "pending" }),
    stop: async (id, status) => void assign(id, { DesiredStatus: "stop", ClientStatus: status ?? "pending" }),
    async purge() {
      for (const id of placed.keys()) double.remove(id);
    },
  };
}

describe.each([
  ["the server", realServer],
  ["the test double", standIn],
])("%s", (_, open) => {
  let subject: Subject;
  let server: NodeAgentServer;
  let signal: AbortSignal;

  beforeEach(async () => {
    subject = await open();
    server = subject.server;
    const ending = new AbortController();
    signal = ending.signal;
    const Nodes = [own, other].map(({ NodeID, SecretID }) => mockNode({ ID: NodeID, SecretID, Name: NodeID }));
    const { HeartbeatTTL } = await server.register({ Nodes, RequestID: "", Introduction: "" }, signal);
    expect(HeartbeatTTL).toBe(10e9);
    return () => ending.abort();
  });

  /** Opens a stream, and returns a function that reads its next message. */
  function watch(node = own): () => Promise<NodeAllocations> {
    const messages = server.watchAllocations({ Nodes: [node] }, signal)[Symbol.asyncIterator]();
    return async () => (await messages.next()).value;
  }

  function update(ID: string, ClientStatus: string, node = own): Promise<unknown> {
    const Updates = [AllocationUpdate.create({ ID, ClientStatus })];
    return server.updateAllocations({ Nodes: [node], Updates, RequestID: "" }, signal);
  }

  function report(ID: string, ClientStatus: string, node = own): Promise<unknown> {
    const Reports = packReports([{ ID, DeploymentID: "", said: AllocationUpdate.create({ ClientStatus }) }]);
    return server.reportAllocations({ Nodes: [node], Reports, RequestID: "" }, signal);
  }

  test("lists unknown nodes in a heartbeat, rejects them in other calls, and rejects wrong secrets", async () => {
    const [unknown, wrong] = [
      { ...own, NodeID: idOf(3) },
      { ...own, SecretID: "wrong" },
    ];
    expect(await server.heartbeat({ Nodes: [own, unknown] }, signal)).toMatchObject({ UnknownNodeIDs: [idOf(3)] });
    await expect(server.heartbeat({ Nodes: [wrong] }, signal)).rejects.toMatchObject({ code: "permission-denied" });
    for (const [node, code] of [
      [unknown, "not-found"],
      [wrong, "permission-denied"],
    ] as const) {
      await expect(watch(node)()).rejects.toMatchObject({ code });
      for (const send of [update, report]) await expect(send(idOf(9), "running", node)).rejects.toMatchObject({ code });
    }
  });

  test("streams a full list, then the node's own changes, with each job once and no echo of reports", async () => {
    const next = watch();
    const first = await next();
    expect(first).toMatchObject({ Full: true, ListsEnded: true, Allocations: [] });
    await subject.place(other.NodeID);
    const ID = await subject.place(own.NodeID);
    const placed = await next();
    expect(placed.Index).toBeGreaterThan(first.Index);
    expect(placed).toMatchObject({
      Full: false,
      Jobs: [{ ID: "web" }],
      Allocations: [{ ID, DesiredStatus: "run", ClientStatus: "pending", AllocModifyIndex: placed.Index }],
    });
    const stopped = next();
    await update(ID, "running");
    await subject.stop(ID);
    expect(await stopped).toMatchObject({
      Jobs: [],
      Allocations: [{ DesiredStatus: "stop", ClientStatus: "running" }],
    });
    await update(ID, "complete");
    await subject.purge();
    expect(await next()).toMatchObject({ RemovedIDs: [ID], Allocations: [] });
  });

  test.each([update, report])("accepts a status sent by %o only from the allocation's node", async (send) => {
    const ID = await subject.place(own.NodeID);
    await send(ID, "running");
    await send(idOf(9), "running");
    await expect(send(ID, "failed", other)).rejects.toMatchObject({ code: "permission-denied" });
    expect(await watch()()).toMatchObject({ Jobs: [{ ID: "web" }], Allocations: [{ ID, ClientStatus: "running" }] });
  });

  test.each(["complete", "failed", "lost"])("lists a %s allocation until it is removed", async (ClientStatus) => {
    const ID = await subject.place(own.NodeID);
    await (ClientStatus === "lost" ? subject.stop(ID, ClientStatus) : update(ID, ClientStatus));
    await update(ID, "running");
    expect(await watch()()).toMatchObject({ Jobs: [], Allocations: [{ ID, ClientStatus, DesiredStatus: "stop" }] });
    await subject.purge();
    expect(await watch()()).toMatchObject({ ListsEnded: true, Allocations: [] });
  });

  test("signs no identity without a keyring, and drops a response that no caller waits for", async () => {
    const request = { Node: own, AllocID: idOf(9), TaskName: "", IdentityName: "" };
    await expect(server.signIdentity(request, signal)).rejects.toMatchObject({ code: "refused" });
    expect(await server.answer(NodeAnswer.create({ Node: own }), 1000, signal)).toEqual({ Gone: true });
  });
});
