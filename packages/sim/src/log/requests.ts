/** Sends a process's requests to its region's NATS cluster, and tracks how long the cluster has been silent. */
import { AppendError, type LogIdentity } from "@steppe/log";
import { majorityHeardMs } from "@steppe/log/internal";
import { SteppeError } from "@steppe/model";
import type { Life } from "../kernel/life.ts";
import type { Network } from "../network/network.ts";
import type { Fate, LogStore } from "./store.ts";
import type { StreamInfo } from "./stream.ts";

/** The same timeouts as in the JetStream log. */
export const ACK_TIMEOUT_MS = 5000;
export const REQUEST_TIMEOUT_MS = 2000;
const RESEND_MS = 1000;
export const RETRY_MS = 100;
const LEADER_SILENCE_MAX_MS = 10_000;

/** A shared abort reason for timers. The default reason would create an exception with a stack trace each time. */
const SETTLED = new Error("settled");

const REQUEST = { kept: 0.5, mayBeLost: true };

export interface Answer {
  readonly kind: string;
  readonly acknowledged?: boolean;
}

interface Delivery {
  readonly place: string;
  /** Decides when a request that has arrived is handled. */
  queue(handle: () => void): void;
  /** Resolves when the request times out. */
  expire(done: AbortSignal, resend: () => void): Promise<void>;
}

export class LogRequests {
  readonly life: Life;
  readonly store: LogStore;
  readonly network: Network;
  readonly #closed = new AbortController();
  /** The reject functions of the pending requests. */
  readonly #asked: Set<(error: Error) => void> = new Set();
  readonly #breakListeners: Set<(why: string) => void> = new Set();
  #heardMs: number;
  /** The number of connection breaks and leader changes that this process has noticed. */
  #breaks: number;

  constructor(life: Life, store: LogStore, network: Network) {
    this.life = life;
    this.store = store;
    this.network = network;
    this.#heardMs = life.clock.monotonicMs();
    this.#breaks = store.breaksOf(life.name);
    const stopListening = store.onChange(() => {
      if (store.breaksOf(life.name) !== this.#breaks)
        life.post(life.kernel.nowMs, "log breaks", () => this.noticeBreak());
    });
    this.#closed.signal.addEventListener("abort", stopListening, { once: true });
    life.onEnd(stopListening);
  }

  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /** Calls `listener` when the connection breaks or the leader changes. Returns a function that unsubscribes. */
  onBreak(listener: (why: string) => void): () => void {
    this.#breakListeners.add(listener);
    return () => this.#breakListeners.delete(listener);
  }

  /** Call before handling any message from NATS, so that a connection break is reported before later messages. */
  noticeBreak(): void {
    const breaks = this.store.breaksOf(this.life.name);
    // A client of a partitioned NATS node does not learn of elections among the other nodes.
    const isCutOff = this.store.cutOffNodeOf(this.life.name) !== undefined;
    if (breaks === this.#breaks || isCutOff || this.#closed.signal.aborted) return;
    this.#breaks = breaks;
    for (const fail of [...this.#asked]) fail(new AppendError("unknown", "the connection to the log was lost"));
    for (const listener of [...this.#breakListeners]) listener("the log restarted, or has another leader");
  }

  silenceMs(): number {
    const { name, clock, kernel } = this.life;
    const node = this.store.cutOffNodeOf(name);
    const { place } = node ?? this.store;
    const inTouch = !this.store.isDown && this.network.isOpen(name, place) && this.network.isOpen(place, name);
    if (inTouch) this.#heardMs = clock.monotonicMs();
    const leaderMs = node === undefined ? 0 : kernel.nowMs - node.sinceMs;
    return Math.max(clock.monotonicMs() - this.#heardMs, leaderMs > LEADER_SILENCE_MAX_MS ? leaderMs : 0);
  }

  close(): void {
    this.#closed.abort();
    for (const fail of [...this.#asked]) fail(new AppendError("unknown", "the log is closed"));
  }

  /** Sends one request, by default to the log's leader. `act` runs when the request arrives, and gives the response. */
  ask<T extends Answer>(
    act: () => T,
    signal?: AbortSignal,
    timeoutMs: number = ACK_TIMEOUT_MS,
    place: string = this.store.place,
  ): Promise<T> {
    const expire = (done: AbortSignal) => this.life.clock.after(timeoutMs, done);
    return this.#request(act, { place, queue: (handle) => handle(), expire }, signal);
  }

  /**
   * Sends a record to the log's leader, where it waits for the disk. As in the JetStream log, the timeout runs only after
   * `graceMs`. That log also resends the record each second, which is simulated where it costs: on a slow disk.
   */
  async append(log: LogIdentity, payload: Uint8Array, signal?: AbortSignal, graceMs = () => 0): Promise<Fate> {
    const { store, life } = this;
    const sentMs = life.clock.monotonicMs();
    let isResent = false;
    const expire = async (done: AbortSignal, resend: () => void) => {
      for (let leftMs = ACK_TIMEOUT_MS; leftMs > 0; ) {
        await life.clock.after(RESEND_MS, done);
        if (life.clock.monotonicMs() - sentMs < graceMs()) continue;
        leftMs -= RESEND_MS;
        if (leftMs <= 0 || store.syncMs === 0) continue;
        isResent = true;
        resend();
      }
    };
    const queue = (handle: () => void) => store.afterSync(life.kernel, handle);
    const act = () => store.append(store.find(log), payload);
    const fate = await this.#request(act, { place: store.place, queue, expire }, signal);
    // The refusal of one copy says nothing about the others.
    return isResent && fate.kind === "refused" ? { kind: "dropped" } : fate;
  }

  #request<T extends Answer>(act: () => T, { place, queue, expire }: Delivery, signal?: AbortSignal): Promise<T> {
    const { life, network } = this;
    const { restarts } = this.store;
    /** Requests and responses in flight are lost when their connection breaks. */
    const isBroken = () => this.store.restarts !== restarts;
    return new Promise((resolve, reject) => {
      const done = new AbortController();
      const settle = (how: () => void) => {
        done.abort(SETTLED);
        this.#asked.delete(fail);
        signal?.removeEventListener("abort", stop);
        how();
      };
      const fail = (error: Error) => settle(() => reject(error));
      const stop = () => settle(() => reject(signal?.reason));
      signal?.addEventListener("abort", stop, { once: true });
      this.#asked.add(fail);
      expire(done.signal, () => send()).then(
        () => fail(new AppendError("unknown", "no acknowledgement in time")),
        () => undefined,
      );
      const answered = (answer: T) => {
        this.#heardMs = life.clock.monotonicMs();
        settle(() => resolve(answer));
      };
      const handle = () => {
        if (isBroken()) return;
        const answer = act();
        if (isSilent(answer)) return;
        network.send(place, life.name, REQUEST, (thenMs) =>
          life.post(thenMs + this.slowMs(), "log answers", () => {
            this.noticeBreak();
            if (!isBroken()) answered(answer);
          }),
        );
      };
      const send = () =>
        life.effect(() =>
          network.send(life.name, place, REQUEST, (atMs) =>
            life.kernel.at(atMs + this.slowMs(), `${place} request`, () => queue(handle)),
          ),
        );
      send();
    });
  }

  /** Runs `read` on the log's leader. Rejects if `read` throws, or if there is no leader to respond. */
  async runOnLeader<T>(read: () => T, signal?: AbortSignal, timeoutMs?: number): Promise<T> {
    const answer = await this.ask(() => (this.store.hasLeader ? resultOf(read) : NOBODY), signal, timeoutMs);
    if (answer.kind === "error") throw answer.error;
    return answer.value as T;
  }

  /** Requests stream info from this process's NATS node, which may be stale. Undefined if the log does not exist. */
  async hearsay(log: LogIdentity, signal?: AbortSignal): Promise<StreamInfo | undefined> {
    const { store, life } = this;
    const node = store.cutOffNodeOf(life.name);
    if (node === undefined) return await this.runOnLeader(() => store.about(log), signal, REQUEST_TIMEOUT_MS);
    const act = (): RequestResult => {
      const value = store.isDown ? undefined : node.about(log, life.kernel.nowMs);
      return value === undefined ? NOBODY : { kind: "value", value };
    };
    return (await this.ask(act, signal, REQUEST_TIMEOUT_MS, node.place)).value as StreamInfo;
  }

  /** Requests stream info like `hearsay`, but rejects a response that does not come from the stream's leader. */
  async about(log: LogIdentity, signal?: AbortSignal): Promise<StreamInfo | undefined> {
    const info = await this.hearsay(log, signal);
    if (info !== undefined && majorityHeardMs(info) === undefined) throw new Error("nobody leads the log");
    return info;
  }

  /** Retries until the leader responds, or until `ACK_TIMEOUT_MS` has passed. */
  state<T>(read: () => T, signal?: AbortSignal): Promise<T> {
    return this.persist(() => this.runOnLeader(read, signal), signal);
  }

  async persist<T>(question: () => Promise<T>, signal?: AbortSignal): Promise<T> {
    const { clock } = this.life;
    const deadline = clock.monotonicMs() + ACK_TIMEOUT_MS;
    for (;;) {
      signal?.throwIfAborted();
      if (this.#closed.signal.aborted) throw new Error("the log is closed");
      try {
        return await question();
      } catch (error) {
        signal?.throwIfAborted();
        if (clock.monotonicMs() >= deadline) throw new SteppeError("no-quorum", "No cluster leader", { cause: error });
        await clock.after(RETRY_MS, signal);
      }
    }
  }

  slowMs(): number {
    return this.store.slowMs === 0 ? 0 : this.life.random.between(0, this.store.slowMs);
  }
}

interface RequestResult extends Answer {
  readonly value?: unknown;
  readonly error?: unknown;
}

const NOBODY: RequestResult = { kind: "dropped" };

function resultOf(read: () => unknown): RequestResult {
  try {
    return { kind: "value", value: read() };
  } catch (error) {
    return { kind: "error", error };
  }
}

function isSilent({ kind, acknowledged }: Answer): boolean {
  return kind === "dropped" || acknowledged === false;
}
