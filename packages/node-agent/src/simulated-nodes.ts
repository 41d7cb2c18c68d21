// Simulates many nodes in one process. They run no tasks, but report their allocations as if they did.
//
// The only state per allocation is a timer for one that ends by itself. Everything else that a node reports follows
// from the allocation as the servers last sent it.
import { type Clock, type Logger, packReports, type Random, type Report, SteppeError } from "@steppe/model";
import type { AssignedAllocation, NodeAllocations } from "@steppe/proto";
import { JobCache } from "./allocations/job-cache.ts";
import { NodeSession } from "./node/session.ts";
import { type Deliver, type OutboxLimits, StatusOutbox } from "./node/status-outbox.ts";
import type { Connect } from "./server-api.ts";
import { ServerPool } from "./server-pool.ts";
import {
  decideMove,
  type GroupBehaviour,
  groupBehaviour,
  type Standing,
  WITHOUT_TASKS,
} from "./simulated/behaviour.ts";
import { simulatedNode } from "./simulated/node.ts";
import { ReportCache } from "./simulated/report-cache.ts";
import { TimerWheel } from "./simulated/timer-wheel.ts";

export interface SimulateOptions {
  readonly connect: Connect;
  /** gRPC addresses; at least one. */
  readonly servers: readonly string[];
  readonly count: number;
  /** MHz per node. */
  readonly cpu: number;
  readonly memoryMb: number;
  /** Default 100 GiB. */
  readonly diskMb?: number;
  /** Default "dc1". */
  readonly datacenters?: readonly string[];
  readonly classes?: readonly string[];
  readonly nodePool?: string;
  readonly attributes?: Readonly<Record<string, string>>;
  readonly meta?: Readonly<Record<string, string>>;
  /** Default "sim-". */
  readonly namePrefix?: string;
  /** Default: the commonly used drivers in `DRIVERS`. */
  readonly drivers?: readonly string[];
  /** 16 bytes from which node IDs are derived, so the same seed gives the same nodes. Default: random. */
  readonly seed?: Uint8Array;
  /** Nodes on one stream; default 500. */
  readonly nodesPerStream?: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

export interface SimulatedNodes {
  readonly nodeIds: readonly string[];
  /** Resolves once every node is registered. */
  start(): Promise<void>;
  /** Stops all traffic without deregistering, so the nodes miss their heartbeats. */
  stop(): Promise<void>;
  stats(): SimulatedStats;
}

export interface SimulatedStats {
  readonly nodes: number;
  /** The total number of allocations reported as running. */
  readonly started: number;
  /** The total number of allocations reported as complete or failed. */
  readonly ended: number;
  readonly unacknowledged: number;
  readonly acknowledged: number;
}

const NODES_PER_STREAM = 500;
const OUTBOX: OutboxLimits = { gatherMs: 50, sendAt: 1000, batchMax: 1000, parallel: 2 };
/** Sends identical updates only once, since most simulated allocations report the same state. */
const deliverPacked: Deliver<Report> = (server, { updates, nodes, requestId }, signal) =>
  server.reportAllocations({ Reports: packReports(updates), Nodes: nodes, RequestID: requestId }, signal);
const DRIVERS = ["mock_driver", "raw_exec", "exec", "docker", "java"];

export function simulateNodes(options: SimulateOptions): SimulatedNodes {
  const seed = options.seed ?? options.random.bytes(16);
  if (seed.length !== 16) throw new SteppeError("invalid", "simulate-nodes: the seed must be 16 bytes");
  const shape = {
    cpu: options.cpu,
    memoryMb: options.memoryMb,
    diskMb: options.diskMb ?? 100 * 1024,
    datacenters: options.datacenters?.length ? options.datacenters : ["dc1"],
    classes: options.classes ?? [],
    nodePool: options.nodePool ?? "default",
    attributes: options.attributes ?? {},
    meta: options.meta ?? {},
    namePrefix: options.namePrefix ?? "sim-",
    drivers: options.drivers ?? DRIVERS,
  };
  const nodes = Array.from({ length: options.count }, (_, n) => simulatedNode(shape, seed, n));
  const perStream = options.nodesPerStream ?? NODES_PER_STREAM;
  const batches: Batch[] = [];
  for (let from = 0; from < nodes.length; from += perStream) {
    batches.push(createBatch(nodes.slice(from, from + perStream), options));
  }
  return {
    nodeIds: nodes.map((node) => node.ID),
    start: async () => {
      await Promise.all(batches.map((batch) => batch.session.start()));
    },
    stop: async () => {
      await Promise.all(batches.map((batch) => batch.close()));
    },
    stats: () => sumStats(nodes.length, batches),
  };
}

interface Batch {
  readonly session: NodeSession;
  readonly outbox: StatusOutbox<Report>;
  readonly counts: { started: number; ended: number };
  close(): Promise<void>;
}

interface Ending {
  readonly id: string;
  readonly nodeId: string;
  readonly behaviour: GroupBehaviour;
  readonly startedNs: number;
}

/** Runs a group of nodes that share one session and one allocation stream. */
function createBatch(nodes: ConstructorParameters<typeof NodeSession>[0]["nodes"], options: SimulateOptions): Batch {
  const { clock, random, logger } = options;
  const pool = new ServerPool(options.servers, options.connect, clock, random);
  const identities = nodes.map(({ ID, SecretID }) => ({ NodeID: ID, SecretID }));
  const identityOf = new Map(identities.map((identity) => [identity.NodeID, identity]));
  const outbox = new StatusOutbox(pool, identities, deliverPacked, OUTBOX, clock, random, logger);
  const counts = { started: 0, ended: 0 };
  const reports = new ReportCache();
  const jobs = new JobCache();
  const behaviours = new Map<string, GroupBehaviour>();

  const end = (id: string, nodeId: string, standing: Standing, startedNs: number) => {
    counts.ended += 1;
    const said = reports.of(standing, clock.wallNs(), startedNs);
    outbox.add({ ID: id, DeploymentID: "", said }, identityOf.get(nodeId));
  };
  const wheel = new TimerWheel<Ending>(clock, (endings) => {
    for (const { id, nodeId, behaviour, startedNs } of endings) {
      end(id, nodeId, behaviour.ended, startedNs);
    }
  });

  const behaviourOf = (assigned: AssignedAllocation): GroupBehaviour => {
    const inDeployment = assigned.DeploymentID !== "";
    const key = `${assigned.Namespace}\0${assigned.JobID}\0${assigned.JobVersion}\0${assigned.TaskGroup}\0${inDeployment}`;
    const known = behaviours.get(key);
    if (known !== undefined) return known;
    const job = jobs.find(assigned);
    if (job === undefined)
      throw new Error(`the server did not send version ${assigned.JobVersion} of job ${assigned.JobID}`);
    const made = groupBehaviour(job, assigned.TaskGroup, inDeployment);
    behaviours.set(key, made);
    return made;
  };
  const watchEnd = ({ ID: id, NodeID: nodeId }: AssignedAllocation, behaviour: GroupBehaviour) => {
    if (behaviour.runForMs === undefined || wheel.has(id)) return;
    wheel.add(id, { id, nodeId, behaviour, startedNs: clock.wallNs() }, behaviour.runForMs);
  };
  const reportRunning = (assigned: AssignedAllocation, behaviour: GroupBehaviour) => {
    const { ID, NodeID, DeploymentID } = assigned;
    outbox.add({ ID, DeploymentID, said: reports.of(behaviour.running, clock.wallNs()) }, identityOf.get(NodeID));
    watchEnd(assigned, behaviour);
  };
  const act = (assigned: AssignedAllocation) => {
    switch (decideMove(assigned)) {
      case "run": {
        const behaviour = behaviourOf(assigned);
        const isUnknown = assigned.ClientStatus === "unknown";
        // The allocation was already reported as running, but this server has not seen the report yet.
        if ((wheel.has(assigned.ID) && !isUnknown) || outbox.has(assigned.ID)) return;
        if (!isUnknown) counts.started += 1;
        return reportRunning(assigned, behaviour);
      }
      case "report": {
        const behaviour = behaviourOf(assigned);
        // The outbox may hold the allocation's terminal report, which a "running" report must not replace.
        if (outbox.has(assigned.ID) && behaviour.runForMs !== undefined) return;
        return reportRunning(assigned, behaviour);
      }
      case "resume":
        // The outbox may hold the allocation's terminal report, in which case its timer must not start again.
        if (!outbox.has(assigned.ID)) watchEnd(assigned, behaviourOf(assigned));
        return;
      case "stop":
        wheel.cancel(assigned.ID);
        // The servers do not always send the job of a stopped allocation. The report then has no task states.
        return end(
          assigned.ID,
          assigned.NodeID,
          jobs.find(assigned) === undefined ? WITHOUT_TASKS : behaviourOf(assigned).stopped,
          0,
        );
      case "none":
        wheel.cancel(assigned.ID);
    }
  };
  const received = (message: NodeAllocations) => {
    if (message.Full) behaviours.clear();
    jobs.take(message);
    for (const assigned of message.Allocations) act(assigned);
    for (const id of message.RemovedIDs) {
      wheel.cancel(id);
      outbox.drop(id);
    }
  };

  const session = new NodeSession({ nodes, pool, received, clock, random, logger });
  return {
    session,
    outbox,
    counts,
    close: async () => {
      wheel.close();
      await session.close();
      outbox.close();
    },
  };
}

function sumStats(nodes: number, batches: readonly Batch[]): SimulatedStats {
  const sum = (of: (batch: Batch) => number) => batches.reduce((total, batch) => total + of(batch), 0);
  return {
    nodes,
    started: sum((batch) => batch.counts.started),
    ended: sum((batch) => batch.counts.ended),
    unacknowledged: sum((batch) => batch.outbox.size),
    acknowledged: sum((batch) => batch.outbox.acknowledged),
  };
}
