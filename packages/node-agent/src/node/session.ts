// Registers one or many nodes with the servers, sends their heartbeats, and watches their allocations.
//
// 1. Heartbeats begin after the first registration, and continue until the session is closed.
// 2. Messages are delivered in order. The first one after a reconnection is a full list.
// 3. A full list with an index below the highest one seen is dropped, and the stream is reopened. Such a list comes
//    from a lagging server, and would stop allocations that the server does not know yet.
// 4. A registration is a write, so it cannot lag. If its index is lower too, the region has lost its data. Messages are
//    then marked `isAfterDataLoss` until the index has caught up, because a snapshot may yet be restored.
// 5. A purged node that the servers keep out still watches, and so stops its tasks. It tries again with each heartbeat.
import { backoffMs, pause, retry } from "@steppe/concurrency";
import { type Clock, type Logger, type Random, SteppeError } from "@steppe/model";
import {
  type Node,
  type NodeAllocations,
  NodeHeartbeatRequest,
  type NodeIdentity,
  NodeRegisterRequest,
  WatchAllocationsRequest,
} from "@steppe/proto";
import type { ServerPool } from "../server-pool.ts";

export interface NodeSessionDeps {
  readonly nodes: readonly Node[];
  readonly pool: ServerPool;
  /** Handles one message at a time. If it throws, the stream is reopened. */
  readonly received: (message: NodeAllocations, isAfterDataLoss: boolean) => void | Promise<void>;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Returns the introduction token, which authorizes a node's first registration. */
  readonly introduction?: () => Promise<string>;
  /** The most nodes in one registration request. */
  readonly registerMax?: number;
}

const RETRY = { baseMs: 250, maxMs: 15_000 };
/** A shorter backoff, because a stream is cheap to reopen and no allocation arrives without it. */
const STREAM_RETRY = { baseMs: 100, maxMs: 5_000 };
/** The heartbeat TTL to assume until a server sends one. */
const TTL_MS = 10_000;
/** Ample time for a healthy server to respond. */
const HEARTBEAT_ROUND_TRIP_MS = 1_000;

export class NodeSession {
  readonly #deps: NodeSessionDeps;
  readonly #closing = new AbortController();
  readonly #identities: readonly NodeIdentity[];
  readonly #loops: Promise<void>[] = [];
  #ttlMs = TTL_MS;
  #lastIndex: number;
  /** The highest index seen before the region lost its data. */
  #lostIndex = 0;
  #heartbeats = 0;
  #heardMs: number;
  /** The IDs of the nodes that are ineligible for scheduling, as of the last heartbeat. */
  ineligible: readonly string[] = [];

  /** `seenIndex` is the highest log index that a previous agent process is known to have seen. */
  constructor(deps: NodeSessionDeps, seenIndex = 0) {
    this.#deps = deps;
    this.#identities = deps.nodes.map(({ ID, SecretID }) => ({ NodeID: ID, SecretID }));
    this.#lastIndex = seenIndex;
    this.#heardMs = deps.clock.monotonicMs();
  }

  /** The time since a server last responded to a heartbeat or registration. */
  get silentMs(): number {
    return this.#deps.clock.monotonicMs() - this.#heardMs;
  }

  /** The next heartbeat should have been answered by now. */
  get isHeartbeatOverdue(): boolean {
    return this.silentMs > this.#ttlMs / 2 + HEARTBEAT_ROUND_TRIP_MS;
  }

  get ttlMs(): number {
    return this.#ttlMs;
  }

  get heartbeats(): number {
    return this.#heartbeats;
  }

  /** Resolves once the nodes are registered or kept out, or the session is closed. */
  async start(): Promise<void> {
    await this.#register(this.#deps.nodes);
    if (this.#closing.signal.aborted) return;
    this.#loops.push(this.#keepAlive(), this.#watch());
  }

  /** Registers the nodes again, to publish a change such as new attributes or metadata. */
  async refresh(): Promise<void> {
    await this.#register(this.#deps.nodes);
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all(this.#loops);
  }

  async #register(nodes: readonly Node[]): Promise<void> {
    const most = this.#deps.registerMax ?? 200;
    for (let from = 0; from < nodes.length; from += most) await this.#registerBatch(nodes.slice(from, from + most));
  }

  async #registerBatch(nodes: readonly Node[]): Promise<void> {
    const { pool, random, logger, introduction } = this.#deps;
    const RequestID = random.id();
    const seenIndex = this.#lastIndex;
    await this.#untilDone(async () => {
      const Introduction = (await introduction?.()) ?? "";
      const request = NodeRegisterRequest.create({ Nodes: [...nodes], RequestID, Introduction });
      const response = await pool
        .call(this.#closing.signal, (server, signal) => server.register(request, signal))
        .catch((err: unknown) => {
          if (!(err instanceof SteppeError && err.code === "unauthenticated")) throw err;
          logger.error({ err }, "the servers keep this node out");
        });
      if (response === undefined) return;
      if (response.Index < seenIndex) {
        logger.warn(
          { index: response.Index, seenIndex },
          "the region's index went backwards: the servers have lost data",
        );
        this.#lostIndex = Math.max(this.#lostIndex, seenIndex);
        this.#lastIndex = response.Index;
      }
      this.#heard(response);
      logger.info({ nodes: nodes.length, server: pool.current }, "registered");
    }, "node registration failed; retrying");
  }

  #untilDone(attempt: () => Promise<void>, complaint: string, backoff = RETRY): Promise<void> {
    const { clock, random, logger } = this.#deps;
    return retry(clock, this.#closing.signal, attempt, (err, failures) => {
      logger.warn({ err }, complaint);
      return backoffMs(backoff, failures, random);
    });
  }

  async #keepAlive(): Promise<void> {
    const { pool, random } = this.#deps;
    while (!this.#closing.signal.aborted) {
      // A heartbeat at 40 to 50 % of the TTL leaves time for two failures and their retries.
      await this.#wait(this.#ttlMs * (0.5 - random.fraction() * 0.1));
      const request = NodeHeartbeatRequest.create({ Nodes: [...this.#identities] });
      await this.#untilDone(
        async () => {
          const response = await pool.call(this.#closing.signal, (server, signal) => server.heartbeat(request, signal));
          this.#heartbeats += 1;
          this.ineligible = response.IneligibleNodeIDs;
          this.#heard(response);
          await this.#registerAgain(response.UnknownNodeIDs);
          // The backoff below is capped, so that after an outage a recovered server gets a heartbeat within the TTL.
        },
        "heartbeat failed; trying another server",
        { ...RETRY, maxMs: this.#ttlMs / 4 },
      );
    }
  }

  async #registerAgain(unknown: readonly string[]): Promise<void> {
    if (unknown.length === 0) return;
    this.#deps.logger.warn({ nodes: unknown.length }, "the servers do not know these nodes; registering again");
    const ids = new Set(unknown);
    await this.#register(this.#deps.nodes.filter((node) => ids.has(node.ID)));
  }

  #heard(response: { readonly HeartbeatTTL: number; readonly Servers: readonly string[] }): void {
    this.#heardMs = this.#deps.clock.monotonicMs();
    if (response.HeartbeatTTL > 0) this.#ttlMs = response.HeartbeatTTL / 1e6;
    this.#deps.pool.learn(response.Servers);
  }

  async #watch(): Promise<void> {
    const { pool, random, logger } = this.#deps;
    let failures = 0;
    while (!this.#closing.signal.aborted) {
      const address = pool.current;
      try {
        await this.#follow(() => {
          failures = 0;
        });
        logger.info({ server: address }, "allocation stream ended; reconnecting");
      } catch (error) {
        if (this.#closing.signal.aborted) return;
        logger.warn({ err: error, server: address }, "allocation stream failed; reconnecting");
        pool.moveOnFrom(address);
      }
      await this.#wait(backoffMs(STREAM_RETRY, failures, random));
      failures += 1;
    }
  }

  /** Reads one allocation stream until it ends. */
  async #follow(alive: () => void): Promise<void> {
    const { pool, received } = this.#deps;
    const signal = AbortSignal.any([this.#closing.signal, pool.moved]);
    const request = WatchAllocationsRequest.create({ Nodes: [...this.#identities] });
    for await (const message of pool.server().watchAllocations(request, signal)) {
      if (signal.aborted) return;
      if (message.Full && message.Index < this.#lastIndex) {
        throw new Error(
          `server is at index ${message.Index}, behind index ${this.#lastIndex} that this node has already seen`,
        );
      }
      this.#lastIndex = Math.max(this.#lastIndex, message.Index);
      await received(message, message.Index < this.#lostIndex);
      alive();
      if (this.#lostIndex > 0 && message.Index >= this.#lostIndex) {
        this.#lostIndex = 0;
        // The index has caught up. Reopen the stream to get a full list that is not marked `isAfterDataLoss`.
        return;
      }
    }
  }

  async #wait(ms: number): Promise<void> {
    await pause(this.#deps.clock, ms, this.#closing.signal);
  }
}
