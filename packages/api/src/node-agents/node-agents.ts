import type { Singletons } from "@steppe/federation";
import { type Call, isReportedIds, reportedIds, SteppeError } from "@steppe/model";
import { type AllocationReports, type Node, type NodeIdentity, NodePool } from "@steppe/proto";
import type { NodeAgentsService } from "@steppe/rpc";
import type { CutOff, Replica, Writer } from "@steppe/server";
import { hasIdentity } from "../access/workloads.ts";
import { type AdmissionDeps, admitNode } from "./admit-node.ts";
import type { NodeCalls } from "./node-calls.ts";
import { NodeStream, type NodeStreams } from "./node-streams.ts";
import { asOwnNodeOnly } from "./own-node.ts";

export interface NodeAgentDeps extends AdmissionDeps {
  readonly replica: Replica;
  readonly writer: Writer;
  readonly streams: NodeStreams;
  readonly calls: NodeCalls;
  readonly cutOff: CutOff;
  readonly singletons: Pick<Singletons, "renewFor">;
  /** gRPC addresses of the region's live servers. */
  servers(): string[];
  /** Reports contact with these nodes, which resets their heartbeat timers. */
  heard(nodeIds: readonly string[]): void;
  /** Milliseconds a node may stay silent. */
  heartbeatTtlMs(): number;
}

/**
 * The service that the region's node agents call. While this server is cut off from the log, it can neither report
 * their heartbeats nor learn of their allocations. It then rejects their calls and fails their streams, so that the
 * agents move to another server before their heartbeats expire.
 */
export function createNodeAgents(deps: NodeAgentDeps): NodeAgentsService {
  const { replica, writer, streams } = deps;
  const { view } = replica;
  const ttl = () => Math.round(deps.heartbeatTtlMs() * 1e6);

  const service: NodeAgentsService = {
    async register(request, call) {
      for (const node of request.Nodes) checkNode(node);
      await caughtUp(call);
      const admitted = await Promise.all(
        request.Nodes.map((node) => admitNode(deps, view, node, request.Introduction)),
      );
      await bringPools(request.Nodes, call);
      const writes = admitted.map((value, n) =>
        writer.write(writeOptions(request.RequestID, n), call, { $case: "RegisterNode", value }),
      );
      const outcomes = await Promise.all(writes);
      deps.heard(request.Nodes.map((node) => node.ID));
      const index = outcomes.reduce((latest, outcome) => Math.max(latest, outcome.Index), 0);
      return { Index: index, HeartbeatTTL: ttl(), Servers: deps.servers(), Time: writer.wallNs() };
    },

    async heartbeat(request, call) {
      deps.cutOff.refuse();
      if (lacks(request.Nodes)) await caughtUp(call);
      const known = request.Nodes.filter((identity) => view.nodes.get(identity.NodeID) !== undefined);
      const unknown = request.Nodes.filter((identity) => view.nodes.get(identity.NodeID) === undefined);
      for (const identity of known) checkSecret(identity);
      const ids = known.map((identity) => identity.NodeID);
      deps.heard(ids);
      await revive(ids, call);
      return {
        HeartbeatTTL: ttl(),
        Servers: deps.servers(),
        IneligibleNodeIDs: ids.filter((id) => view.nodes.get(id)?.SchedulingEligibility === "ineligible"),
        UnknownNodeIDs: unknown.map((identity) => identity.NodeID),
        Time: writer.wallNs(),
      };
    },

    async *watchAllocations(request, call) {
      const { cutOff, signal } = await caughtUp(call);
      // A purged node is still told that its allocations are lost, or their tasks would run on beside the replacements.
      for (const identity of request.Nodes) {
        if (view.purgedNodes.get(identity.NodeID)?.SecretID !== identity.SecretID) checkSecret(identity);
      }
      const ids = request.Nodes.map((identity) => identity.NodeID);
      const stream = new NodeStream(view);
      streams.add(ids, stream);
      // Opening the stream counts as a heartbeat, since an agent that is switching servers may be late with its own.
      deps.heard(ids);
      try {
        for await (const message of stream.messages(ids, signal)) {
          yield message;
          // It has been sent. Suspended generators hold it until the next change, which for all nodes together would
          // be a second copy of the allocations.
          message.Allocations = [];
        }
      } finally {
        streams.remove(ids, stream);
      }
      cutOff.throwIfAborted();
    },

    async *takeRequests({ Node }, call) {
      const { cutOff, signal } = await caughtUp(call);
      if (Node === undefined) throw new SteppeError("invalid", "missing node identity");
      checkSecret(Node);
      yield* deps.calls.requests(Node.NodeID, signal);
      cutOff.throwIfAborted();
    },

    async answer(answer, _call) {
      if (answer.Node === undefined) throw new SteppeError("invalid", "missing node identity");
      checkSecret(answer.Node);
      return { Gone: !(await deps.calls.answer(answer)) };
    },

    async signIdentity({ Node, AllocID, TaskName, IdentityName }, call) {
      if (Node === undefined) throw new SteppeError("invalid", "missing node identity");
      if (lacks([Node], [AllocID])) await caughtUp(call);
      checkSecret(Node);
      if (deps.identities === undefined) throw new SteppeError("refused", "this region has no keyring");
      const allocation = view.allocations.get(AllocID);
      if (allocation === undefined || allocation.NodeID !== Node.NodeID || !hasIdentity(view, allocation, TaskName)) {
        throw new SteppeError("not-found", "allocation not found");
      }
      return await deps.identities.sign(allocation, TaskName, IdentityName);
    },

    // Served even while this server is cut off from the log, as during an election: a node that cannot renew a
    // singleton job's lease must stop the job's tasks.
    async renewLease(request) {
      if (request.Node === undefined) throw new SteppeError("invalid", "missing node identity");
      checkSecret(request.Node);
      return await deps.singletons.renewFor(request);
    },

    async drain({ Node, DrainSpec, RequestID }, call) {
      if (Node === undefined) throw new SteppeError("invalid", "missing node identity");
      if (lacks([Node])) await caughtUp(call);
      checkSecret(Node);
      // Without one, the command would cancel an operator's drain.
      if (DrainSpec === undefined) throw new SteppeError("invalid", "missing drain specification");
      const Meta = { message: "shutting down" };
      const value = { NodeID: Node.NodeID, DrainSpec, MarkEligible: false, Meta, AccessorID: "" };
      await writer.write(writeOptions(RequestID), call, { $case: "UpdateNodeDrain", value });
      return {};
    },

    async updateAllocations(request, call) {
      if (request.Updates.length === 0) return { Index: replica.applier.durableIndex };
      const ids = request.Updates.map(({ ID }) => ID);
      if (lacks(request.Nodes, ids)) await caughtUp(call);
      checkOwners(request.Nodes, ids);
      const outcome = await writer.write(writeOptions(request.RequestID), call, {
        $case: "UpdateAllocations",
        value: { Updates: request.Updates },
      });
      return { Index: outcome.Index };
    },

    async reportAllocations({ Nodes, Reports, RequestID }, call) {
      if (idsOf(Reports).next().done) return { Index: replica.applier.durableIndex };
      const ids = [...idsOf(Reports)];
      if (lacks(Nodes, ids)) await caughtUp(call);
      checkOwners(Nodes, ids);
      const value = { Reports };
      const outcome = await writer.write(writeOptions(RequestID), call, { $case: "ReportAllocations", value });
      return { Index: outcome.Index };
    },
  };
  return asOwnNodeOnly(service);

  /**
   * Catches up with the log. A lagging replica may not know a newly registered node, and would omit new allocations,
   * which the agent would then stop. The returned `signal` aborts when the call ends or this server is cut off.
   */
  async function caughtUp(call: Pick<Call, "signal">): Promise<{ cutOff: AbortSignal; signal: AbortSignal }> {
    const cutOff = deps.cutOff.signal();
    const signal = AbortSignal.any([call.signal, cutOff]);
    await replica.applier.waitFor(await replica.freshness.lastIndex(signal), signal);
    return { cutOff, signal };
  }

  /**
   * Whether this replica must catch up because it lacks a node or allocation that a call names. An allocation that the
   * replica has is fresh enough for the ownership check, because its node never changes.
   */
  function lacks(nodes: readonly NodeIdentity[], allocIds: readonly string[] = []): boolean {
    return (
      nodes.some(({ NodeID, SecretID }) => view.nodes.get(NodeID)?.SecretID !== SecretID) ||
      allocIds.some((id) => view.allocations.get(id) === undefined)
    );
  }

  /** Creates the node pools that the nodes name, if they do not exist yet. */
  async function bringPools(nodes: readonly Node[], call: Call): Promise<void> {
    const names = new Set(nodes.map((node) => node.NodePool || "default").filter((name) => !view.nodePools.get(name)));
    if (names.size === 0) return;
    const NodePools = [...names].map((Name) => NodePool.create({ Name }));
    await writer.write(undefined, call, { $case: "UpsertNodePools", value: { NodePools, OnlyNew: true } });
  }

  function checkSecret({ NodeID, SecretID }: NodeIdentity): void {
    const node = view.nodes.get(NodeID);
    if (node === undefined) throw new SteppeError("not-found", "node not found");
    if (node.SecretID !== SecretID) throw new SteppeError("permission-denied", "node secret ID does not match");
  }

  /** A node may update only its own allocations. Unknown allocations pass, because their updates have no effect. */
  function checkOwners(nodes: readonly NodeIdentity[], allocIds: Iterable<string>): void {
    if (nodes.length === 0) throw new SteppeError("invalid", "missing node identity");
    for (const identity of nodes) checkSecret(identity);
    const own = new Set(nodes.map(({ NodeID }) => NodeID));
    for (const id of allocIds) {
      const allocation = view.allocations.get(id);
      if (allocation === undefined || own.has(allocation.NodeID)) continue;
      throw new SteppeError("permission-denied", `allocation ${id} does not belong to a node that sent this update`);
    }
  }

  /** Marks nodes as ready again when their heartbeats resume. */
  async function revive(ids: readonly string[], call: Call): Promise<void> {
    const down = ids.filter((id) => view.nodes.get(id)?.Status !== "ready");
    if (down.length === 0) return;
    await writer.write(undefined, call, {
      $case: "UpdateNodeStatus",
      value: { NodeIDs: down, Status: "ready", Message: "Node reregistered by heartbeat", Term: 0 },
    });
  }
}

function* idsOf(reports: readonly AllocationReports[]): Generator<string> {
  for (const { AllocIDs } of reports.flatMap(({ Of }) => Of)) {
    if (!isReportedIds(AllocIDs)) throw new SteppeError("invalid", "allocation IDs must be of 36 characters each");
    yield* reportedIds(AllocIDs);
  }
}

function checkNode(node: Node): void {
  const missing = (["ID", "SecretID", "Datacenter", "Name"] as const).find((field) => node[field] === "");
  if (missing !== undefined) throw new SteppeError("invalid", `missing node ${missing} for client registration`);
}

function writeOptions(requestId: string, n?: number) {
  const id = requestId === "" || n === undefined ? requestId : `${requestId}/${n}`;
  return { Region: "", Namespace: "", AuthToken: "", RequestID: id, Fingerprint: "", Forwarded: false };
}
