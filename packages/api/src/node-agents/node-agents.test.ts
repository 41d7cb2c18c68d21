// A node agent may report only on the allocations of nodes whose secrets it has.

import { type HttpRegion, openHttpRegion } from "@steppe/agent/internal";
import { packReports, silentLogger } from "@steppe/model";
import { mockJob, mockNode } from "@steppe/model/internal";
import { AllocationUpdate, WatchAllocationsRequest } from "@steppe/proto";
import type { NodeAgentsService } from "@steppe/rpc";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { planFor } from "@steppe/state/internal";
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from "vitest";
import { workloadOfNode } from "../access/workloads.ts";
import { createNodeAgents, type NodeAgentDeps } from "./node-agents.ts";
import { NodeCalls } from "./node-calls.ts";
import { NodeStreams } from "./node-streams.ts";

const OWN = "00000000-0000-4000-8000-000000000001";
const OTHER = "00000000-0000-4000-8000-000000000002";
const call = () => ({ signal: new AbortController().signal, timeoutMs: DEADLINE_MS });
const own = { NodeID: OWN, SecretID: "own secret" };
const other = { NodeID: OTHER, SecretID: "other secret" };

let region: HttpRegion;
let agents: NodeAgentsService;
/** One allocation on each node. */
let placed: Record<string, string>;

function agentsOf(of: HttpRegion, enforcement: NodeAgentDeps["enforcement"], hasAcl = false): NodeAgentsService {
  const { replica, writer, keys } = of;
  return createNodeAgents({
    singletons: region.singletons,
    replica,
    writer,
    cutOff: { refuse: () => undefined, signal: () => new AbortController().signal },
    identities: keys?.identities,
    enforcement,
    hasAcl,
    logger: silentLogger,
    streams: new NodeStreams(),
    calls: new NodeCalls(),
    servers: () => ["127.0.0.1:4647"],
    heard: () => undefined,
    heartbeatTtlMs: () => 10_000,
  });
}

beforeEach(async () => {
  region = await openHttpRegion();
  const { replica } = region;
  agents = agentsOf(region, "none");
  const Nodes = [own, other].map(({ NodeID, SecretID }) => mockNode({ ID: NodeID, SecretID, Name: NodeID }));
  await agents.register({ Nodes, RequestID: "", Introduction: "" }, call());
  const job = mockJob({ ID: "web" });
  const group = job.TaskGroups[0]?.Name ?? "";
  const { json } = await region.register(job);
  let minted = 10;
  const ledger = { state: replica.state, id: () => `00000000-0000-4000-8000-${String(minted++).padStart(12, "0")}` };
  const plan = planFor(ledger, json.EvalID, "web", group, [
    [0, OWN],
    [1, OTHER],
  ]);
  await region.run({ $case: "ApplyPlan", value: plan });
  placed = Object.fromEntries([...replica.view.allocations.byId.values()].map(({ NodeID, ID }) => [NodeID, ID]));
});

afterEach(() => region.close());

const running = { ...AllocationUpdate.create(), ClientStatus: "running" };
const statuses = () =>
  [OWN, OTHER].map((node) => region.replica.view.allocations.get(placed[node] ?? "")?.ClientStatus);
const reports = (...nodes: string[]) =>
  packReports(nodes.map((node) => ({ ID: placed[node] ?? "", DeploymentID: "", said: running })));

describe("reports of a node agent", () => {
  test.each([
    [
      "as columns",
      (ID: string[], from: (typeof own)[]) =>
        agents.reportAllocations({ Nodes: from, Reports: reports(...ID), RequestID: "" }, call()),
    ],
    [
      "one by one",
      (nodes: string[], from: (typeof own)[]) => {
        const Updates = nodes.map((node) => ({ ...running, ID: placed[node] ?? "" }));
        return agents.updateAllocations({ Nodes: from, Updates, RequestID: "" }, call());
      },
    ],
  ])("sent %s are rejected whole for a wrong secret or another node's allocation", async (_, send) => {
    await expect(send([OWN, OTHER], [own])).rejects.toMatchObject({
      code: "permission-denied",
      message: `allocation ${placed[OTHER]} does not belong to a node that sent this update`,
    });
    await expect(send([OWN], [{ ...own, SecretID: "guessed" }])).rejects.toMatchObject({ code: "permission-denied" });
    await expect(send([OWN], [{ ...own, NodeID: "unknown" }])).rejects.toMatchObject({ code: "not-found" });
    expect(statuses()).toEqual(["pending", "pending"]);
    await send([OWN], [own]);
    expect(statuses()).toEqual(["running", "pending"]);
    await send([OWN, OTHER], [own, other]);
    expect(statuses()).toEqual(["running", "running"]);
  });

  test("append no log entry if they are empty or name no node", async () => {
    const { index } = region.replica.view;
    for (const Nodes of [[], [own]]) {
      await agents.updateAllocations({ Nodes, Updates: [], RequestID: "" }, call());
      await agents.reportAllocations({ Nodes, Reports: [], RequestID: "" }, call());
    }
    const ofNoNode = { Nodes: [], Updates: [{ ...running, ID: "unknown" }], RequestID: "" };
    await expect(agents.updateAllocations(ofNoNode, call())).rejects.toThrow("missing node identity");
    expect(region.replica.view.index).toBe(index);
  });

  test("are rejected if an allocation ID is truncated", async () => {
    const [report] = reports(OWN);
    const Of = [{ DeploymentID: "", AllocIDs: (placed[OWN] ?? "").slice(1) }];
    const sent = agents.reportAllocations(
      { Nodes: [own], Reports: [{ Update: report?.Update, Of }], RequestID: "" },
      call(),
    );
    await expect(sent).rejects.toMatchObject({ code: "invalid" });
    expect(statuses()).toEqual(["pending", "pending"]);
  });
});

test("a node agent from before 0.5.0 is refused without a write", async () => {
  const register = (release: string) => {
    const node = mockNode({ ID: OWN, SecretID: own.SecretID, Name: "a", Attributes: { "steppe.version": release } });
    return agents.register({ Nodes: [node], RequestID: "", Introduction: "" }, call());
  };
  const before = region.replica.view.nodes.get(OWN);
  await expect(register("0.4.0")).rejects.toMatchObject({
    code: "refused",
    message: 'node "a" runs Steppe 0.4.0, and this release works only with 0.5.0 or later',
  });
  expect(region.replica.view.nodes.get(OWN)).toBe(before);
  await register("0.5.0");
  expect(region.replica.view.nodes.get(OWN)?.Name).toBe("a");
});

describe("a purged node, with access control", () => {
  const request = { Nodes: [mockNode({ ID: OWN, SecretID: own.SecretID })], RequestID: "", Introduction: "" };
  const purge = () => region.run({ $case: "DeregisterNodes", value: { NodeIDs: [OWN] } });

  test.each(["none", "warn", "strict"] as const)(
    "is refused without a write (enforcement: %s)",
    async (enforcement) => {
      await purge();
      const { index } = region.replica.view;
      const registered = agentsOf(region, enforcement, true).register(request, call());
      await expect(registered).rejects.toMatchObject({ code: "unauthenticated" });
      expect(region.replica.view.index).toBe(index);
    },
  );

  test("is refused if the purge overtakes its registration", async () => {
    const write: typeof region.writer.write = (...args) => purge().then(() => region.writer.write(...args));
    const overtaken = agentsOf({ ...region, writer: { ...region.writer, write } }, "none", true);
    await expect(overtaken.register(request, call())).rejects.toMatchObject({ code: "unauthenticated" });
  });

  test("cannot act for its allocations, and learns only that they are lost", async () => {
    const actsFor = () => workloadOfNode(region.replica.view, `alloc:${placed[OWN]}:${own.SecretID}`);
    const watch = (identity: typeof own) =>
      agents
        .watchAllocations(WatchAllocationsRequest.create({ Nodes: [identity] }), call())
        [Symbol.asyncIterator]()
        .next();
    expect(actsFor()).toBeDefined();
    await purge();
    expect(actsFor).toThrow("Permission denied");
    const sign = { Node: own, AllocID: placed[OWN] ?? "", TaskName: "", IdentityName: "default" };
    await expect(agents.signIdentity(sign, call())).rejects.toThrow("node not found");
    expect((await watch(own)).value).toMatchObject({ Jobs: [], Allocations: [{ DesiredStatus: "stop" }] });
    await expect(watch({ ...own, SecretID: "guessed" })).rejects.toThrow("node not found");
  });
});

describe("a new node", () => {
  let guarded: HttpRegion;
  const introduce = async (body: object) => {
    const made = await guarded.call("PUT", "/v1/acl/identity/client-introduction-token", body);
    expect(made).toMatchObject({ status: 200 });
    return made.json.JWT as string;
  };
  const registerTo = (enforcement: NodeAgentDeps["enforcement"], Introduction: string) => {
    const Nodes = [mockNode({ ID: OWN, SecretID: "own secret", Name: "new", NodePool: "gpu" })];
    return agentsOf(guarded, enforcement).register({ Nodes, RequestID: "", Introduction }, call());
  };

  beforeEach(async () => {
    guarded = await openHttpRegion({ keyring: true });
    onTestFinished(() => guarded.close());
    await eventually(() => expect(guarded.replica.view.rootKeys.active).toBeDefined());
  });

  test("needs an introduction for its pool and name under strict enforcement, but only once", async () => {
    const others = [{}, { NodePool: "gpu", NodeName: "another" }].map(introduce);
    for (const token of ["", "x", ...(await Promise.all(others))]) {
      await expect(registerTo("strict", token)).rejects.toMatchObject({ code: "permission-denied" });
    }
    const token = await introduce({ NodePool: "gpu", TTL: "1m" });
    await expect(registerTo("strict", token)).resolves.toMatchObject({ Servers: ["127.0.0.1:4647"] });
    await expect(registerTo("strict", "")).resolves.toBeDefined();
  });

  test("may omit its introduction under warn enforcement, but is rejected with a wrong one", async () => {
    await expect(registerTo("warn", await introduce({}))).rejects.toMatchObject({ code: "permission-denied" });
    await expect(registerTo("warn", "")).resolves.toBeDefined();
  });
});
