// A test double of a one-server region, without a log or a scheduler, for tests in virtual time. Tests assign the
// allocations. api/src/node-agents/node-agent-contract.test.ts checks the double against the real server.
import { reportedIds, SteppeError } from "@steppe/model";
import {
  AllocationUpdate,
  type AssignedAllocation,
  type Job,
  type Node,
  NodeAllocations,
  NodeHeartbeatResponse,
  type NodeIdentity,
  type NodeLeaseRequest,
  NodeLeaseResponse,
  NodeRegisterResponse,
  type NodeUpdateAllocationsRequest,
} from "@steppe/proto";
import { isTerminal } from "../alloc/client-status.ts";
import type { Connect, NodeAgentServer } from "../server-api.ts";

const TTL_NS = 10e9;
const BATCH_MAX = 1000;

interface Placed {
  readonly job: Job;
  readonly assigned: AssignedAllocation;
}

/** One allocation stream. */
export interface AgentDouble {
  readonly nodeIds: readonly string[];
  /** Ends the stream as a lost connection does. */
  fail(error: Error): void;
}

export function createServerDouble(): ServerDouble {
  return new ServerDouble();
}

export class ServerDouble {
  readonly registered: Node[] = [];
  readonly heartbeats: string[][] = [];
  /** Every `updateAllocations` request, including those that `intercept` failed. */
  readonly requests: NodeUpdateAllocationsRequest[] = [];
  /** The number of allocations in each `reportAllocations` call. */
  readonly reported: number[] = [];
  /** The newest acknowledged update by allocation. */
  readonly updates: Map<string, AllocationUpdate> = new Map();
  /** The secrets of the registered nodes, by node ID. */
  readonly nodes: Map<string, string> = new Map();
  /** The index of the last write. Lower it to simulate a lagging server. */
  index = 0;
  /** The region's time. By default there is none, as from a server of 0.5.0. */
  time: () => number | undefined = () => undefined;
  /** Called before each call is handled. Throw to make the call fail. */
  intercept: (method: keyof NodeAgentServer, address: string) => void = () => {};
  /** The response to each `RenewLease`. */
  lease: (request: NodeLeaseRequest) => Partial<NodeLeaseResponse> = () => ({
    Status: "waiting",
    Reason: "no majority",
  });
  readonly #streams: Stream[] = [];
  readonly #placed: Map<string, Placed> = new Map();

  /** All streams opened so far, including closed ones. */
  get streams(): readonly AgentDouble[] {
    return this.#streams;
  }

  /** Places or updates allocations, as a plan does. The default node is the first one registered. */
  assign(job: Job, allocations: readonly AssignedAllocation[]): void {
    const AllocModifyIndex = ++this.index;
    const placed = allocations.map((given): Placed => {
      const NodeID = given.NodeID || (this.registered[0]?.ID ?? "");
      const reported = this.#placed.get(given.ID)?.assigned.ClientStatus ?? given.ClientStatus;
      const ClientStatus = given.ClientStatus === "pending" || isTerminal(reported) ? reported : given.ClientStatus;
      return { job, assigned: { ...given, NodeID, ClientStatus, JobVersion: job.Version, AllocModifyIndex } };
    });
    for (const it of placed) this.#placed.set(it.assigned.ID, it);
    for (const stream of this.#streams) {
      const own = stream.own(placed);
      while (own.length > 0) stream.send({ Index: this.index }, own.splice(0, BATCH_MAX));
    }
  }

  /** Removes an allocation, as a purge or garbage collection does. */
  remove(id: string): void {
    const nodeId = this.#placed.get(id)?.assigned.NodeID ?? "";
    const message = { Index: ++this.index, RemovedIDs: [id] };
    this.#placed.delete(id);
    for (const stream of this.#streams) if (stream.nodeIds.includes(nodeId)) stream.send(message, []);
  }

  readonly connect: Connect = (address) => ({
    register: async ({ Nodes }) => {
      this.intercept("register", address);
      this.registered.push(...Nodes);
      for (const { ID, SecretID } of Nodes) this.nodes.set(ID, SecretID);
      return NodeRegisterResponse.create({ Index: ++this.index, HeartbeatTTL: TTL_NS, Time: this.time() });
    },
    heartbeat: async ({ Nodes }) => {
      this.intercept("heartbeat", address);
      this.#authenticate(Nodes.filter(({ NodeID }) => this.nodes.has(NodeID)));
      const ids = Nodes.map(({ NodeID }) => NodeID);
      this.heartbeats.push(ids);
      const UnknownNodeIDs = ids.filter((id) => !this.nodes.has(id));
      return NodeHeartbeatResponse.create({ HeartbeatTTL: TTL_NS, UnknownNodeIDs, Time: this.time() });
    },
    updateAllocations: async (request) => {
      this.requests.push(request);
      this.intercept("updateAllocations", address);
      return this.#update(request.Nodes, request.Updates);
    },
    reportAllocations: async ({ Nodes, Reports }) => {
      this.intercept("reportAllocations", address);
      const updates = Reports.flatMap(({ Update, Of }) =>
        Of.flatMap(({ DeploymentID, AllocIDs }) =>
          [...reportedIds(AllocIDs)].map((ID) => ({ ...AllocationUpdate.create(Update), ID, DeploymentID })),
        ),
      );
      this.reported.push(updates.length);
      return this.#update(Nodes, updates);
    },
    async *takeRequests(_request, signal) {
      await new Promise<void>((resolve) => signal.addEventListener("abort", () => resolve(), { once: true }));
    },
    signIdentity: async () => {
      throw new SteppeError("refused", "this region has no keyring");
    },
    renewLease: async (request) => {
      this.intercept("renewLease", address);
      return NodeLeaseResponse.create(this.lease(request));
    },
    drain: async () => {
      throw new SteppeError("refused", "this region drains no nodes");
    },
    answer: async () => ({ Gone: true }),
    watchAllocations: ({ Nodes }, signal) => this.#watch(Nodes, address, signal),
  });

  async *#watch(nodes: readonly NodeIdentity[], address: string, signal: AbortSignal): AsyncGenerator<NodeAllocations> {
    this.intercept("watchAllocations", address);
    this.#authenticate(nodes);
    const stream = new Stream(nodes.map(({ NodeID }) => NodeID));
    this.#streams.push(stream);
    const own = stream.own([...this.#placed.values()]);
    const live = own.filter(({ assigned }) => !isTerminal(assigned.ClientStatus));
    const ended = own.filter(({ assigned }) => isTerminal(assigned.ClientStatus));
    const Allocations = ended.slice(-BATCH_MAX).map(({ assigned }) => ({ ...assigned, DesiredStatus: "stop" }));
    stream.send({ Index: this.index, Full: true, ListsEnded: ended.length <= BATCH_MAX, Allocations }, live);
    yield* stream.messages(signal);
  }

  #update(nodes: readonly NodeIdentity[], updates: readonly AllocationUpdate[]): { Index: number } {
    this.#authenticate(nodes);
    for (const { ID } of updates) {
      const owner = this.#placed.get(ID)?.assigned.NodeID;
      if (owner === undefined || nodes.some(({ NodeID }) => NodeID === owner)) continue;
      throw new SteppeError("permission-denied", `allocation ${ID} is not on a node that this update is from`);
    }
    for (const update of updates) {
      this.updates.set(update.ID, update);
      const assigned = this.#placed.get(update.ID)?.assigned;
      if (assigned === undefined || assigned.ClientStatus === "lost") continue;
      if (isTerminal(update.ClientStatus) || !isTerminal(assigned.ClientStatus))
        assigned.ClientStatus = update.ClientStatus;
    }
    return { Index: ++this.index };
  }

  #authenticate(nodes: readonly NodeIdentity[]): void {
    for (const { NodeID, SecretID } of nodes) {
      const secret = this.nodes.get(NodeID);
      if (secret === undefined) throw new SteppeError("not-found", "node not found");
      if (secret !== SecretID) throw new SteppeError("permission-denied", "node secret ID does not match");
    }
  }
}

class Stream implements AgentDouble {
  readonly nodeIds: readonly string[];
  readonly #queue: NodeAllocations[] = [];
  readonly #sentJobs: Set<Job> = new Set();
  #failure: Error | undefined;
  #wake: () => void = () => {};

  constructor(nodeIds: readonly string[]) {
    this.nodeIds = nodeIds;
  }

  own(placed: readonly Placed[]): Placed[] {
    return placed.filter(({ assigned }) => this.nodeIds.includes(assigned.NodeID));
  }

  /** Adds `placed` to the message, with the jobs that are new on this stream. */
  send(message: Partial<NodeAllocations>, placed: readonly Placed[]): void {
    const Jobs = [...new Set(placed.map(({ job }) => job))].filter((job) => !this.#sentJobs.has(job));
    for (const job of Jobs) this.#sentJobs.add(job);
    const Allocations = [...placed.map(({ assigned }) => ({ ...assigned })), ...(message.Allocations ?? [])];
    this.#queue.push(NodeAllocations.create({ ...message, Jobs, Allocations }));
    this.#wake();
  }

  fail(error: Error): void {
    this.#failure = error;
    this.#wake();
  }

  async *messages(signal: AbortSignal): AsyncGenerator<NodeAllocations> {
    signal.addEventListener("abort", () => this.#wake(), { once: true });
    while (!signal.aborted) {
      if (this.#failure !== undefined) throw this.#failure;
      const next = this.#queue.shift();
      if (next !== undefined) yield next;
      else
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
    }
  }
}
