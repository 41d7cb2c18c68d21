// Queues allocation updates, and sends them in batches until the servers acknowledge them.
//
// 1. Only an allocation's newest update is kept. If an older one is in flight, the newer one waits for its
//    acknowledgement, so updates are never reordered.
// 2. A batch whose outcome is unknown is resent unchanged, with the same request ID.
// 3. An update is retried until it is acknowledged, or is permanently rejected in a batch of its own.
import { backoffMs, retry } from "@steppe/concurrency";
import { type Clock, type Logger, type Random, SteppeError } from "@steppe/model";
import { type AllocationUpdate, type NodeIdentity, NodeUpdateAllocationsRequest } from "@steppe/proto";
import type { NodeAgentServer } from "../server-api.ts";
import type { ServerPool } from "../server-pool.ts";

export interface OutboxLimits {
  /** How long the first update of a batch waits for more updates. */
  readonly gatherMs: number;
  /** With this many updates queued, a batch is sent without waiting. */
  readonly sendAt: number;
  readonly batchMax: number;
  /** The most batches in flight at a time. */
  readonly parallel: number;
}

export const AGENT_OUTBOX: OutboxLimits = { gatherMs: 50, sendAt: 64, batchMax: 500, parallel: 1 };

/** Sends a batch to a server. Rejects in the same cases as the calls of `NodeAgentServer`. */
export type Deliver<T> = (
  server: NodeAgentServer,
  batch: { readonly updates: readonly T[]; readonly nodes: NodeIdentity[]; readonly requestId: string },
  signal: AbortSignal,
) => Promise<unknown>;

/** Sends each update of the batch in full, without merging identical ones. */
export const oneByOne: Deliver<AllocationUpdate> = (server, { updates, nodes, requestId }, signal) => {
  const fields = { Updates: [...updates], Nodes: nodes, RequestID: requestId };
  return server.updateAllocations(NodeUpdateAllocationsRequest.create(fields), signal);
};

const RETRY = { baseMs: 250, maxMs: 10_000 };

/** `T` is the type of one allocation's update. */
export class StatusOutbox<T extends { readonly ID: string }> {
  readonly #pool: ServerPool;
  readonly #nodes: readonly NodeIdentity[];
  /** The node of each unacknowledged allocation. Stays empty in an outbox that serves a single node. */
  readonly #nodeOf = new Map<string, NodeIdentity>();
  readonly #deliverTo: Deliver<T>;
  readonly #limits: OutboxLimits;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #logger: Logger;
  readonly #closing = new AbortController();
  /** Unsent updates by allocation ID, in order of arrival. */
  readonly #waiting = new Map<string, T>();
  readonly #sending = new Set<string>();
  /** Updates held back while an older update of the same allocation is in flight. */
  readonly #held = new Map<string, T>();
  #gathering = false;
  /** A batch had to be retried, so the updates that queued up behind it are overdue. */
  #isOverdue = false;
  #senders = 0;
  #acknowledged = 0;
  #emptied: (() => void)[] = [];

  /** `nodes` authenticate the updates: the servers reject an update for an allocation on any other node. */
  constructor(
    pool: ServerPool,
    nodes: readonly NodeIdentity[],
    deliver: Deliver<T>,
    limits: OutboxLimits,
    clock: Clock,
    random: Random,
    logger: Logger,
  ) {
    this.#pool = pool;
    this.#nodes = nodes;
    this.#deliverTo = deliver;
    this.#limits = limits;
    this.#clock = clock;
    this.#random = random;
    this.#logger = logger;
  }

  /** Updates not yet acknowledged. */
  get size(): number {
    return this.#waiting.size + this.#sending.size + this.#held.size;
  }

  has(allocId: string): boolean {
    return this.#waiting.has(allocId) || this.#sending.has(allocId) || this.#held.has(allocId);
  }

  get acknowledged(): number {
    return this.#acknowledged;
  }

  /** `node` is the allocation's node. It can be omitted if the outbox serves a single node. */
  add(update: T, node?: NodeIdentity): void {
    if (node !== undefined) this.#nodeOf.set(update.ID, node);
    if (this.#sending.has(update.ID)) {
      this.#held.set(update.ID, update);
      return;
    }
    this.#waiting.set(update.ID, update);
    this.#schedule();
  }

  /** Discards the unsent updates of an allocation that the servers have removed. */
  drop(allocId: string): void {
    this.#waiting.delete(allocId);
    this.#held.delete(allocId);
    if (!this.#sending.has(allocId)) this.#nodeOf.delete(allocId);
  }

  /** Resolves when everything is acknowledged. */
  flushed(): Promise<void> {
    if (this.size === 0) return Promise.resolve();
    this.#send();
    return new Promise((resolve) => this.#emptied.push(resolve));
  }

  close(): void {
    this.#closing.abort();
  }

  #schedule(): void {
    if (this.#waiting.size >= this.#limits.sendAt) {
      this.#send();
      return;
    }
    if (this.#gathering) return;
    this.#gathering = true;
    this.#clock.after(this.#limits.gatherMs, this.#closing.signal).then(
      () => {
        this.#gathering = false;
        this.#send();
      },
      () => {
        // The outbox was closed. The next agent process reports the remaining updates.
      },
    );
  }

  #send(): void {
    while (this.#senders < this.#limits.parallel && this.#waiting.size > 0 && !this.#closing.signal.aborted) {
      const batch = this.#take();
      this.#senders += 1;
      void this.#deliver(batch).then(() => {
        this.#senders -= 1;
        this.#release(batch);
      });
    }
  }

  #take(): T[] {
    const batch: T[] = [];
    for (const [id, update] of this.#waiting) {
      if (batch.length >= this.#limits.batchMax) break;
      batch.push(update);
      this.#waiting.delete(id);
      this.#sending.add(id);
    }
    return batch;
  }

  #release(batch: readonly T[]): void {
    for (const { ID } of batch) {
      this.#sending.delete(ID);
      const newer = this.#held.get(ID);
      if (newer === undefined) {
        this.#nodeOf.delete(ID);
        continue;
      }
      this.#held.delete(ID);
      this.#waiting.set(ID, newer);
    }
    if (this.size === 0) for (const resolve of this.#emptied.splice(0)) resolve();
    // Send a full batch at once. A partial batch waits for more updates, unless it is overdue or `flushed` is awaited.
    if (this.#waiting.size >= this.#limits.sendAt || this.#isOverdue || this.#emptied.length > 0) this.#send();
    else if (this.#waiting.size > 0) this.#schedule();
    if (this.#waiting.size === 0) this.#isOverdue = false;
  }

  /** Resolves when the batch is acknowledged or permanently rejected, or when the outbox closes. */
  async #deliver(batch: readonly T[]): Promise<void> {
    const request = { updates: batch, nodes: this.#nodesOf(batch), requestId: this.#random.id() };
    const send = async () => {
      await this.#pool.call(this.#closing.signal, (server, signal) => this.#deliverTo(server, request, signal));
      this.#acknowledged += batch.length;
    };
    // A successful heartbeat ends the backoff, since the servers trust a live node's statuses to be current.
    const after = (ms: number) => this.#clock.after(ms, AbortSignal.any([this.#closing.signal, this.#pool.heard]));
    await retry({ after }, this.#closing.signal, send, (err, failures) => {
      if (isPermanentRejection(err)) throw err;
      this.#isOverdue = true;
      this.#logger.warn({ err, updates: batch.length }, "allocation updates were not acknowledged; retrying");
      return backoffMs(RETRY, failures, this.#random);
    }).catch((refusal: unknown) => this.#bisect(batch, refusal));
  }

  /** Lists only the nodes that the batch concerns, because the servers check the secret of every listed node. */
  #nodesOf(batch: readonly T[]): NodeIdentity[] {
    const nodes = new Set<NodeIdentity>();
    for (const { ID } of batch) {
      const node = this.#nodeOf.get(ID);
      if (node === undefined) return [...this.#nodes];
      nodes.add(node);
    }
    return [...nodes];
  }

  /** Bisects a rejected batch to isolate the bad update. Nothing was applied, so each half gets a new request ID. */
  async #bisect(batch: readonly T[], error: unknown): Promise<void> {
    if (batch.length === 1) {
      this.#logger.error({ err: error, alloc: batch[0]?.ID }, "the server rejected an allocation update; dropping it");
      return;
    }
    const middle = Math.ceil(batch.length / 2);
    await this.#deliver(batch.slice(0, middle));
    await this.#deliver(batch.slice(middle));
  }
}

function isPermanentRejection(error: unknown): boolean {
  if (!(error instanceof SteppeError)) return false;
  return error.code === "invalid" || error.code === "too-large" || error.code === "permission-denied";
}
