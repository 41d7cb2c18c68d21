import { yieldToRequests } from "@steppe/log";
import { FENCING_DRIVERS, heapBytes, own } from "@steppe/model";
import { type AssignedAllocation, type Job, NodeAllocations } from "@steppe/proto";
import { MESSAGE_BYTES_MAX } from "@steppe/regions";
import { type AllocationView, type Changes, groupOf, isSingleton, type StateView } from "@steppe/state";
import { isWide } from "../wide-job.ts";

/** Allocations a message: keeps one message well under the size limit of gRPC. */
const BATCH_MAX = 1000;
/**
 * An agent keeps every job version that it was sent until the next full message. So there is one after this many, and as
 * many more as the last full message had allocations.
 */
const JOBS_SENT_MAX = 250;
/** The same in bytes: so many, and as many more as the jobs of the last full message had. */
const JOB_BYTES_SENT_MAX = 32 * 2 ** 20;

/** What one agent (of one node, or of many simulated ones) has still to hear. */
export class NodeStream {
  readonly #view: StateView;
  readonly #changed: Set<AllocationView> = new Set();
  /** By ID: whether they end without their shutdown delay. */
  readonly #removed: Map<string, boolean> = new Map();
  #sentJobs: WeakSet<Job> = new WeakSet();
  /** Until the next full message. */
  #jobsLeft = 0;
  #bytesLeft = 0;
  #wake: () => void = () => undefined;

  constructor(view: StateView) {
    this.#view = view;
  }

  change(allocation: AllocationView): void {
    this.#changed.add(allocation);
    this.#wake();
  }

  /** Shows the agent what is known of its allocations' checks, so that it reports what is not. */
  showChecks(nodeId: string): void {
    for (const allocation of this.#view.nodes.allocationsOf(nodeId)) {
      if (!allocation.terminal && hasChecks(allocation)) this.change(allocation);
    }
  }

  remove(allocation: AllocationView): void {
    this.#changed.delete(allocation);
    this.#removed.set(allocation.ID, allocation.NoShutdownDelay);
    this.#wake();
  }

  /** Messages from now on: first everything the nodes have, then changes as they apply. Ends with the signal. */
  async *messages(nodeIds: readonly string[], signal: AbortSignal): AsyncGenerator<NodeAllocations> {
    const stop = () => this.#wake();
    signal.addEventListener("abort", stop);
    try {
      yield* inParts(this.#full(nodeIds));
      while (!signal.aborted) {
        const hasChanges = this.#changed.size + this.#removed.size > 0;
        const isFullDue = this.#bytesLeft < 0 || (this.#jobsLeft < 0 && !hasChanges);
        if (isFullDue || hasChanges) yield* inParts(isFullDue ? this.#full(nodeIds) : this.#next());
        else await this.#woken(signal);
      }
    } finally {
      signal.removeEventListener("abort", stop);
    }
  }

  #woken(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  /** Agents keep the files of the ended allocations that are listed. Those need no job, as nothing of them starts. */
  #full(nodeIds: readonly string[]): NodeAllocations {
    const all = nodeIds.flatMap((id) => [...this.#view.nodes.allocationsOf(id)]);
    const live = all.filter((it) => !it.clientTerminal);
    const ended = all.filter((it) => it.clientTerminal).sort((a, b) => b.ModifyIndex - a.ModifyIndex);
    this.#changed.clear();
    this.#sentJobs = new WeakSet();
    const message = this.#message(live, true);
    this.#jobsLeft = JOBS_SENT_MAX + live.length;
    this.#bytesLeft = message.Jobs.reduce((sum, job) => sum + bytesOf(job), JOB_BYTES_SENT_MAX);
    // One that was given up for lost may still run on its node.
    for (const it of ended.slice(0, BATCH_MAX))
      message.Allocations.push({ ...assigned(this.#view, it), DesiredStatus: "stop" });
    return { ...message, ListsEnded: ended.length <= BATCH_MAX };
  }

  #next(): NodeAllocations {
    const batch: AllocationView[] = [];
    for (const allocation of this.#changed) {
      if (batch.length === BATCH_MAX) break;
      batch.push(allocation);
      this.#changed.delete(allocation);
    }
    return this.#message(batch, false);
  }

  #message(allocations: readonly AllocationView[], full: boolean): NodeAllocations {
    const removed = new Map(this.#removed);
    this.#removed.clear();
    const jobs: Job[] = [];
    for (const { Job: job } of allocations) {
      if (this.#sentJobs.has(job)) continue;
      this.#sentJobs.add(job);
      this.#jobsLeft--;
      this.#bytesLeft -= bytesOf(job);
      jobs.push(job);
    }
    return {
      Index: this.#view.index,
      Full: full,
      ListsEnded: undefined,
      Allocations: allocations.map((it) => assigned(this.#view, it)),
      Jobs: jobs,
      RemovedIDs: [...removed.keys()],
      HurriedIDs: [...removed].filter(([, hurried]) => hurried).map(([id]) => id),
    };
  }
}

/** A job is measured once, though it may go to thousands of nodes. */
const sizes = new WeakMap<Job, number>();

function bytesOf(job: Job): number {
  const bytes = sizes.get(job) ?? heapBytes(job);
  sizes.set(job, bytes);
  return bytes;
}

/**
 * The jobs of a message that is too large for gRPC go ahead of it, one by one. Only then, because agents of earlier
 * releases forget all jobs at a full message.
 */
function* inParts(message: NodeAllocations): Generator<NodeAllocations | Promise<NodeAllocations>> {
  const mayBeTooLarge = message.Jobs.reduce((sum, job) => sum + bytesOf(job), 0) > MESSAGE_BYTES_MAX / 2;
  if (mayBeTooLarge && NodeAllocations.encode(message).finish().length > MESSAGE_BYTES_MAX) {
    for (const job of message.Jobs) yield { ...NodeAllocations.create(), Jobs: [job] };
    yield { ...message, Jobs: [] };
  } else {
    yield afterOthers(message);
  }
}

/**
 * A wide job is not encoded in the turn that applied its plan. The message is made before the pause, since entries that
 * are applied meanwhile may not be on the disk yet.
 */
function afterOthers(message: NodeAllocations): NodeAllocations | Promise<NodeAllocations> {
  return message.Jobs.some(isWide) ? yieldToRequests().then(() => message) : message;
}

function assigned(view: StateView, allocation: AllocationView): AssignedAllocation {
  const Singleton = isSingleton(view, allocation.Job);
  // An agent that was downgraded since the placement would run it without a lease.
  const isUnfenced = Singleton && own(view.nodes.get(allocation.NodeID)?.Attributes, FENCING_DRIVERS) === undefined;
  return {
    ID: allocation.ID,
    NodeID: allocation.NodeID,
    Namespace: allocation.Namespace,
    JobID: allocation.JobID,
    JobVersion: allocation.Job.Version,
    JobCreateIndex: allocation.Job.CreateIndex,
    TaskGroup: allocation.TaskGroup,
    Name: allocation.Name,
    DesiredStatus: isUnfenced ? "stop" : allocation.DesiredStatus,
    ClientStatus: allocation.ClientStatus,
    // An agent ignores a lower index than it has seen, and so would keep an update that a restore has discarded.
    AllocModifyIndex: Math.max(allocation.AllocModifyIndex, view.indexes.replacedAt),
    EvalID: allocation.EvalID,
    PreviousAllocation: allocation.PreviousAllocation,
    NameIndex: allocation.NameIndex,
    DeploymentID: allocation.DeploymentID,
    DeploymentStatus: allocation.DeploymentStatus,
    Claims: allocation.Claims,
    NoShutdownDelay: allocation.NoShutdownDelay,
    FailingChecks: allocation.FailingChecks,
    Singleton,
  };
}

function hasChecks({ Job, TaskGroup }: AllocationView): boolean {
  const { Services = [], Tasks = [] } = groupOf(Job, TaskGroup) ?? {};
  return [...Services, ...Tasks.flatMap((task) => task.Services)].some(({ Checks }) => Checks.length > 0);
}

/** Which stream serves which node; fed with every applied entry. */
export class NodeStreams {
  readonly #byNode: Map<string, NodeStream> = new Map();

  /** The newest stream of a node gets its changes: an agent that reconnects leaves the old one dead. */
  add(nodeIds: readonly string[], stream: NodeStream): void {
    for (const id of nodeIds) this.#byNode.set(id, stream);
  }

  remove(nodeIds: readonly string[], stream: NodeStream): void {
    for (const id of nodeIds) if (this.#byNode.get(id) === stream) this.#byNode.delete(id);
  }

  publish(changes: Changes): void {
    if (this.#byNode.size === 0) return;
    for (const allocation of changes.allocations) {
      // What the agent itself reported is no news to it.
      if (allocation.AllocModifyIndex === changes.index) this.#byNode.get(allocation.NodeID)?.change(allocation);
    }
    for (const allocation of changes.removedAllocations) this.#byNode.get(allocation.NodeID)?.remove(allocation);
    // Below `LOG_FEATURES.checks`, the results that agents reported were dropped.
    if (changes.logVersion) for (const [nodeId, stream] of this.#byNode) stream.showChecks(nodeId);
  }
}
