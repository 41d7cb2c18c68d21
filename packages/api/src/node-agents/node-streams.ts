import { yieldToRequests } from "@steppe/log";
import { contextOfEvaluation, formatTraceparent, heapBytes } from "@steppe/model";
import { type AssignedAllocation, type Job, NodeAllocations } from "@steppe/proto";
import { MESSAGE_BYTES_MAX } from "@steppe/rpc";
import { type AllocationView, type Changes, isSingleton, type StateView } from "@steppe/state";
import { isWide } from "../wide-job.ts";

/** Allocations per message. Keeps a message well under gRPC's size limit. */
const BATCH_MAX = 1000;
/**
 * An agent caches every job version that it is sent until the next full message. To bound that cache, a full message,
 * which lists all allocations again, is sent after this many job versions, plus one for each live allocation in the
 * last full message.
 */
const JOBS_SENT_MAX = 250;
/** A full message is also sent after this many bytes of jobs, plus the size of the jobs in the last full message. */
const JOB_BYTES_SENT_MAX = 32 * 2 ** 20;

/** The allocation changes still to be sent to one agent, which runs one node or many simulated nodes. */
export class NodeStream {
  readonly #view: StateView;
  readonly #changed: Set<AllocationView> = new Set();
  /** Maps the ID of each removed allocation to whether it skips its shutdown delay. */
  readonly #removed: Map<string, boolean> = new Map();
  #sentJobs: WeakSet<Job> = new WeakSet();
  /** How many more jobs, and bytes of jobs, may be sent before a full message, which lists all allocations, is due. */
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

  remove(allocation: AllocationView): void {
    this.#changed.delete(allocation);
    this.#removed.set(allocation.ID, allocation.NoShutdownDelay);
    this.#wake();
  }

  /** Yields all of the nodes' allocations, then changes as they are applied, until the signal aborts. */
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

  /**
   * Builds a message with all allocations of the nodes. It also lists ended allocations, so that agents keep those
   * allocations' files, but omits their jobs, because no task of theirs will start.
   */
  #full(nodeIds: readonly string[]): NodeAllocations {
    const all = nodeIds.flatMap((id) => [...this.#view.nodes.allocationsOf(id)]);
    const live = all.filter((it) => !it.clientTerminal);
    const ended = all.filter((it) => it.clientTerminal).sort((a, b) => b.ModifyIndex - a.ModifyIndex);
    this.#changed.clear();
    this.#sentJobs = new WeakSet();
    const message = this.#message(live, true);
    this.#jobsLeft = JOBS_SENT_MAX + live.length;
    this.#bytesLeft = message.Jobs.reduce((sum, job) => sum + bytesOf(job), JOB_BYTES_SENT_MAX);
    // Send "stop", because an allocation that was marked lost may still be running on its node.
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

/** If a message is too large for gRPC, sends its jobs first, one per message. */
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
 * Lets other requests run before a job with many groups is encoded. The message is built before that pause, because
 * entries applied in the meantime may not be durable yet.
 */
function afterOthers(message: NodeAllocations): NodeAllocations | Promise<NodeAllocations> {
  return message.Jobs.some(isWide) ? yieldToRequests().then(() => message) : message;
}

function assigned(view: StateView, allocation: AllocationView): AssignedAllocation {
  const placedBy = allocation.ClientStatus === "pending" ? view.evaluations.get(allocation.EvalID) : undefined;
  return {
    ID: allocation.ID,
    NodeID: allocation.NodeID,
    Namespace: allocation.Namespace,
    JobID: allocation.JobID,
    JobVersion: allocation.Job.Version,
    JobCreateIndex: allocation.Job.CreateIndex,
    TaskGroup: allocation.TaskGroup,
    Name: allocation.Name,
    DesiredStatus: allocation.DesiredStatus,
    ClientStatus: allocation.ClientStatus,
    // Never below the index of the last snapshot restore: an agent ignores a lower index than it has seen, and so would
    // keep an update that the restore has discarded.
    AllocModifyIndex: Math.max(allocation.AllocModifyIndex, view.indexes.replacedAt),
    EvalID: allocation.EvalID,
    PreviousAllocation: allocation.PreviousAllocation,
    NameIndex: allocation.NameIndex,
    DeploymentID: allocation.DeploymentID,
    DeploymentStatus: allocation.DeploymentStatus,
    Claims: allocation.Claims,
    NoShutdownDelay: allocation.NoShutdownDelay,
    FailingChecks: allocation.FailingChecks,
    Singleton: isSingleton(view, allocation.Job),
    Traceparent: placedBy && formatTraceparent(contextOfEvaluation(placedBy)),
    CreateTime: placedBy && allocation.CreateTime,
  };
}

/** Maps each node to its stream, and routes the changes of every applied entry to the streams. */
export class NodeStreams {
  readonly #byNode: Map<string, NodeStream> = new Map();

  /** The newest stream of a node gets its changes: after an agent reconnects, its old stream is dead. */
  add(nodeIds: readonly string[], stream: NodeStream): void {
    for (const id of nodeIds) this.#byNode.set(id, stream);
  }

  remove(nodeIds: readonly string[], stream: NodeStream): void {
    for (const id of nodeIds) if (this.#byNode.get(id) === stream) this.#byNode.delete(id);
  }

  publish(changes: Changes): void {
    if (this.#byNode.size === 0) return;
    for (const allocation of changes.allocations) {
      // Skip the agent's own status reports, which do not advance `AllocModifyIndex`.
      if (allocation.AllocModifyIndex === changes.index) this.#byNode.get(allocation.NodeID)?.change(allocation);
    }
    for (const allocation of changes.removedAllocations) this.#byNode.get(allocation.NodeID)?.remove(allocation);
  }
}
