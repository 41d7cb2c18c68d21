/**
 * Batches commands into log entries, and resolves each command with its outcome.
 *
 * 1. At most two entries are in flight. Commands that arrive meanwhile are batched into the next entry, up to the log's
 *    payload limit (group commit). A second entry is sent only if the first is neither slow nor failing, and only with
 *    at least half as many commands, because each entry has a fixed cost. Conflicting commands never share an entry.
 *    `next-entry.ts` makes these decisions.
 * 2. A caller gets its response once its command, or a duplicate, is applied and durable on this replica. The state
 *    machine detects duplicates by request ID and returns the first outcome.
 * 3. An unacknowledged entry is resent, byte for byte, as long as a caller still waits for one of its commands.
 * 4. A command is not sent once all its callers have aborted, left or timed out.
 * 5. After an entry is abandoned with an unknown outcome, a barrier probes the log, and commands wait until the barrier
 *    is acknowledged. So when the log stops accepting writes, at most two entries have an unknown outcome. All later
 *    commands fail definitely, and cannot appear unexpectedly when the log recovers.
 * 6. Deferrable commands (see `isDeferrable`) wait for an urgent command, until the last entry is `gatherMs` old, or
 *    until they exceed `gatherBytes`.
 * 7. While the log is unreachable, unsent commands fail immediately instead of at their deadline. This process may be
 *    the only one partitioned, and another server could still accept the write in time.
 * 8. A command too large for one entry is split into chunks, one per entry. It takes effect with the last chunk.
 * 9. After an entry with many callers, the next entry waits for as many commands: up to `gatherMs` after the send, or
 *    `lingerMs` after the responses. Otherwise the first callers to write again would each use a whole entry.
 * 10. The waits for an acknowledgement and for an outcome grow with the log's usual latency (`latency.ts`), so a slow log
 *     makes writes slow instead of failing or repeating them.
 */

import { exponentialMs } from "@steppe/concurrency";
import { type Clock, type Logger, type Random, SteppeError } from "@steppe/model";
import type { Outcome } from "@steppe/proto";
import type { Applied, Applier } from "../applier/applier.ts";
import { AppendError, PayloadTooLargeError, type ReplicatedLog, SILENCE_MAX_MS } from "../log.ts";
import { conflictsOf } from "./conflicts.ts";
import { DeadlineAlarm } from "./deadline-alarm.ts";
import { encodeCommand, encodeEntry, entrySizeOf, splitCommand } from "./entry-bytes.ts";
import { Latency } from "./latency.ts";
import {
  type Burst,
  type EntryOptions,
  isDeferrable,
  isRecurring,
  nextEntryLength,
  nextEntryMs,
  type SentEntry,
} from "./next-entry.ts";
import { type Batch, type CommandKind, noQuorum, type Proposal, Proposals } from "./proposals.ts";

export interface ProposeOptions {
  /** Idempotency key that identifies the request across retries. By default, each proposal gets a new ID. */
  readonly requestId?: string | undefined;
  /** Fingerprint of the request's content. The outcome carries the fingerprint of the first request with this ID. */
  readonly fingerprint?: string | undefined;
  /** Retain the outcome for longer than usual, because the request may be retried much later. */
  readonly rememberLong?: boolean | undefined;
  /** The trace that the command's effects continue. */
  readonly traceparent?: string | undefined;
  /** Ends the wait. A command that was sent may still take effect. */
  readonly signal?: AbortSignal | undefined;
  /** Like `signal`, but ends the wait only while the command is unsent, so that it never takes effect. */
  readonly unlessSent?: AbortSignal | undefined;
  /** How long to wait for the outcome before rejecting, beyond the time that the log usually needs. */
  readonly timeoutMs?: number | undefined;
}

export interface Proposer {
  /**
   * Resolves with the outcome, which may be a rejection by the state machine. Rejects with a `SteppeError`:
   * "too-large", "no-quorum" or "overloaded" if the command will never take effect, or "outcome-unknown" if it still may.
   */
  propose(kind: CommandKind, options?: ProposeOptions): Promise<Outcome>;
  /** Resolves with the index of an entry appended after the call, once applied here. Rejects with "no-quorum". */
  barrier(signal?: AbortSignal): Promise<number>;
  /** How long an entry usually takes from being sent until it is durable here. */
  latencyMs(): number;
  /** Rejects new proposals, and resolves once all waiting callers have a response. */
  close(): Promise<void>;
}

export interface ProposerOptions extends EntryOptions {
  /** Default for `timeoutMs`. */
  readonly timeoutMs: number;
  /** Maximum size of an encoded command. */
  readonly commandBytesMax: number;
  /** This process counts as partitioned once the log has been silent for this long. */
  readonly silenceMaxMs: number;
  /** Pause before the first retry; doubles up to the maximum. Up to half of it is jitter. */
  readonly retryMinMs: number;
  readonly retryMaxMs: number;
}

const DEFAULTS: ProposerOptions = {
  timeoutMs: 10_000,
  // About three times the API's JSON body limit. Every replica holds the data, and keeps six versions of each job.
  commandBytesMax: 16 * 1024 * 1024,
  commandsMax: 4096,
  slowMs: 250,
  gatherMs: 50,
  gatherBytes: 32 * 1024,
  burstMin: 8,
  lingerMs: 10,
  silenceMaxMs: SILENCE_MAX_MS,
  retryMinMs: 20,
  // Short, so that backoff adds little to the few seconds that a NATS leader election takes.
  retryMaxMs: 100,
};

export interface ProposerDependencies {
  readonly log: ReplicatedLog;
  /** This replica's applier. The proposer subscribes to it on construction. */
  readonly applier: Pick<Applier<unknown>, "onDurable" | "onFatal" | "hurry">;
  readonly clock: Clock;
  /** The time for an entry that is sent now, and its era. By default the wall clock, in era 0. */
  readonly stamp?: () => { readonly timeNs: number; readonly era: number };
  readonly random: Random;
  readonly logger: Logger;
  readonly options?: Partial<ProposerOptions>;
}

export function createProposer(dependencies: ProposerDependencies): Proposer {
  return new LogProposer(dependencies);
}

/** Has no request ID, so that reads do not displace the remembered outcomes of writes. */
const BARRIER: CommandKind = { $case: "Barrier", value: { Keys: undefined } };
const SEED_BYTES = 16;
const WARN_EVERY_MS = 2000;
/** A sync that takes longer is stuck rather than slow, and must not prolong the waits without end. */
const SYNC_MAX_MS = 3000;

/** An entry in flight: sent, but not yet stored or abandoned. */
interface InFlightEntry extends SentEntry {
  readonly batch: Batch;
  failed: boolean;
  /** Called when this replica has applied the entry, which may happen before the acknowledgement arrives. */
  seenApplied: () => void;
}

class LogProposer implements Proposer {
  readonly #log: ReplicatedLog;
  readonly #applier: ProposerDependencies["applier"];
  readonly #clock: Clock;
  readonly #stamp: NonNullable<ProposerDependencies["stamp"]>;
  readonly #random: Random;
  readonly #logger: Logger;
  readonly #options: ProposerOptions;
  readonly #proposals: Proposals;
  readonly #latency = new Latency();
  readonly #stopListening: () => void;
  /** Fires when commands that were held back for batching are due. */
  readonly #batchAlarm: DeadlineAlarm;
  #queue: Proposal[] = [];
  #queuedBarrier: Proposal | undefined;
  /** Number of running send loops, at most two. Each loop sends one entry at a time. */
  #senders = 0;
  /** Whether a send loop is scheduled but has not started yet. */
  #sendScheduled = false;
  /** When the last entry was sent, on the monotonic clock. */
  #sentMs = Number.NEGATIVE_INFINITY;
  #burst: Burst | undefined;
  #warnedMs = Number.NEGATIVE_INFINITY;
  #inDoubt = false;
  readonly #inFlight: InFlightEntry[] = [];
  #closed: SteppeError | undefined;

  constructor({ log, applier, clock, stamp, random, logger, options }: ProposerDependencies) {
    this.#log = log;
    this.#applier = applier;
    this.#clock = clock;
    this.#stamp = stamp ?? (() => ({ timeNs: clock.wallNs(), era: 0 }));
    this.#random = random;
    this.#logger = logger;
    this.#options = { ...DEFAULTS, ...options };
    this.#proposals = new Proposals(clock, () => 2 * this.latencyMs());
    this.#batchAlarm = new DeadlineAlarm(clock, () => {
      this.#scheduleSend();
      return Number.POSITIVE_INFINITY;
    });
    this.#stopListening = applier.onDurable((applied) => this.#answer(applied));
    applier.onFatal((error) => this.#stop(error));
  }

  async propose(kind: CommandKind, options: ProposeOptions = {}): Promise<Outcome> {
    const { requestId, signal, unlessSent, timeoutMs = this.#options.timeoutMs } = options;
    if (this.#closed !== undefined) throw this.#closed;
    signal?.throwIfAborted();
    const known = requestId === undefined ? undefined : this.#proposals.find(requestId);
    const proposal = known ?? this.#enqueue(kind, options);
    return (await this.#proposals.join(proposal, timeoutMs, signal, unlessSent)).outcome;
  }

  async barrier(signal?: AbortSignal): Promise<number> {
    if (this.#closed !== undefined) throw this.#closed;
    signal?.throwIfAborted();
    const queued = this.#queuedBarrier;
    const shared = queued !== undefined && this.#proposals.isWanted(queued);
    const proposal = shared ? queued : this.#enqueue(BARRIER);
    this.#queuedBarrier = proposal;
    try {
      return (await this.#proposals.join(proposal, this.#options.timeoutMs, signal)).index;
    } catch (error) {
      // A barrier changes nothing, so its reader may retry on any server.
      throw error instanceof SteppeError && error.code === "outcome-unknown" ? noQuorum(error) : error;
    }
  }

  latencyMs(): number {
    // An entry waits for three syncs. The leader's report shows a slowdown before any entry has been through it.
    return Math.max(this.#latency.ms, 3 * Math.min(this.#log.leaderSyncMs?.() ?? 0, SYNC_MAX_MS));
  }

  /** Twice the latency, because an entry may wait behind another (rule 10). */
  readonly #graceMs = (): number => 2 * Math.max(this.latencyMs(), this.#latency.cautiousMs);

  async close(): Promise<void> {
    this.#closed ??= new SteppeError("no-quorum", "the server is shutting down");
    await this.#proposals.close();
    this.#batchAlarm.stop();
    this.#stopListening();
  }

  #answer({ index, entry, outcomes }: Applied<unknown>): void {
    const [first] = entry.Commands;
    const id = first === undefined ? "" : first.RequestID || first.Fingerprint;
    this.#latency.durable({ id, timeNs: entry.Time }, this.#clock.monotonicMs());
    const batch = this.#proposals.applied(entry.Commands, index, outcomes);
    if (!this.#proposals.isEmpty) this.#applier.hurry();
    if (batch === undefined) return;
    this.#inFlight.find((sent) => sent.batch === batch)?.seenApplied();
    this.#expectBurst(batch, this.#queue, this.#options.lingerMs);
    if (this.#queue.length > 0) this.#scheduleSend();
  }

  /** Holds the next entry up to `ms` for this batch's callers to write again (rule 9). `others` are already queued. */
  #expectBurst(batch: Batch, others: Batch, ms: number): void {
    const callers = batch.filter(({ recurring }) => recurring).length;
    if (callers < this.#options.burstMin) return;
    const commands = callers + others.filter(({ recurring }) => recurring).length;
    this.#burst = { commands, untilMs: this.#clock.monotonicMs() + ms };
  }

  #stop(error: Error): void {
    this.#closed ??= new SteppeError("no-quorum", "this server has stopped applying the log", { cause: error });
    const closed = this.#closed;
    const unknown = new SteppeError(
      "outcome-unknown",
      "this server has stopped applying the log; the write may still take effect",
      {
        cause: error,
      },
    );
    this.#proposals.failAll((proposal) => (proposal.state === "queued" ? closed : unknown));
  }

  #enqueue(
    kind: CommandKind,
    { requestId: name, fingerprint, rememberLong, traceparent }: ProposeOptions = {},
  ): Proposal {
    if (this.#isCutOff()) throw noQuorum();
    const requestId = name ?? this.#random.id();
    const seed = this.#random.bytes(SEED_BYTES);
    const bytes =
      kind === BARRIER
        ? encodeBarrier(requestId, seed)
        : encodeCommand(requestId, seed, kind, fingerprint, rememberLong, traceparent);
    const max = this.#options.commandBytesMax;
    if (bytes.length > max) throw tooLarge(bytes.length, `the limit is ${max} bytes`);
    // The worker splits an oversized plan into several plans, because applying it at once would stall every replica.
    if (kind.$case === "ApplyPlan" && entrySizeOf(bytes) > this.#log.payloadMax)
      throw tooLarge(bytes.length, `the limit is ${this.#log.payloadMax} bytes for a plan`);
    const proposal = this.#proposals.add({
      requestId,
      isNamed: name !== undefined,
      bytes,
      conflicts: conflictsOf(kind),
      deferrable: isDeferrable(kind),
      recurring: isRecurring(kind),
    });
    // Behind a backlog of writes, the lease would expire, and the backlog would grow by the work of a new term.
    if (kind.$case === "ClaimLease") this.#queue.unshift(proposal);
    else this.#queue.push(proposal);
    this.#scheduleSend();
    return proposal;
  }

  /** Starts a send loop once the queued commands are due, unless they must wait for an entry in flight. */
  #scheduleSend(): void {
    if (this.#sendScheduled) return;
    const dueMs = this.#dueMs(this.#senders);
    if (dueMs > this.#clock.monotonicMs()) {
      this.#batchAlarm.watch(dueMs);
      return;
    }
    this.#sendScheduled = true;
    // Defer the start, so that requests from the same event loop turn share an entry.
    const begin = () => {
      this.#sendScheduled = false;
      void this.#run();
    };
    if (this.#clock.afterTurn === undefined) queueMicrotask(begin);
    else this.#clock.afterTurn(begin);
  }

  /** The monotonic time at which the next entry is due, given the number of other running send loops. */
  #dueMs(senders: number): number {
    const nowMs = this.#clock.monotonicMs();
    const [ahead] = this.#inFlight;
    return nextEntryMs(
      { queue: this.#queue, nowMs, burst: this.#burst, sentMs: this.#sentMs, senders, ahead },
      this.#options,
    );
  }

  async #run(): Promise<void> {
    this.#senders += 1;
    let failures = 0;
    while (this.#dropUnwanted() && (failures > 0 || this.#isDue())) {
      if (failures > 0) {
        await this.#pause(failures);
        if (!this.#dropUnwanted()) break;
      }
      const sent = this.#inDoubt ? await this.#probe() : await this.#sendBatch(this.#gather());
      failures = sent ? 0 : failures + 1;
    }
    this.#senders -= 1;
    if (this.#queue.length > 0) this.#scheduleSend();
  }

  #isDue(): boolean {
    return this.#dueMs(this.#senders - 1) <= this.#clock.monotonicMs();
  }

  /**
   * Drops queued proposals without callers (rule 4), and fails all queued proposals while the log is unreachable (rule
   * 7). Returns whether any proposal remains queued.
   */
  #dropUnwanted(): boolean {
    if (this.#isCutOff()) for (const proposal of this.#queue) this.#proposals.fail(proposal, noQuorum());
    for (const proposal of this.#queue) this.#proposals.dismissGone(proposal);
    if (!this.#queue.every((proposal) => this.#proposals.isWanted(proposal))) {
      this.#queue = this.#queue.filter((proposal) => this.#proposals.isWanted(proposal));
    }
    return this.#queue.length > 0;
  }

  #isCutOff(): boolean {
    return this.#log.silenceMs() > this.#options.silenceMaxMs;
  }

  /** Takes the next entry's commands from the queue. */
  #gather(): Proposal[] {
    const count = nextEntryLength(this.#queue, this.#log.payloadMax, this.#options.commandsMax);
    const batch = this.#queue.slice(0, count);
    this.#queue = this.#queue.slice(count);
    if (this.#queuedBarrier !== undefined && batch.includes(this.#queuedBarrier)) this.#queuedBarrier = undefined;
    return batch;
  }

  /** Sends a batch, splitting an oversized command. Returns false if the send loop should back off and retry. */
  async #sendBatch(batch: Batch): Promise<boolean> {
    const [first] = batch;
    const payloadMax = this.#log.payloadMax;
    if (first === undefined || batch.length > 1 || entrySizeOf(first.bytes) <= payloadMax) {
      const commands = batch.map(({ bytes }) => bytes);
      return await this.#sendEntry(batch, commands);
    }
    const chunks = splitCommand(first.bytes, first.requestId, this.#random.id(), payloadMax);
    for (const chunk of chunks.slice(0, -1)) {
      if (!(await this.#sendEntry(batch, [chunk], "chunk"))) return false;
      this.#proposals.dismissGone(first);
      if (!this.#proposals.isWanted(first)) return true;
    }
    return await this.#sendEntry(batch, chunks.slice(-1));
  }

  /**
   * Sends one entry, with retries (rule 3), and returns false if the send loop should back off. `chunk` marks a chunk
   * other than the last, which cannot make the command take effect.
   */
  async #sendEntry(batch: Batch, commands: readonly Uint8Array[], chunk?: "chunk"): Promise<boolean> {
    const payload = this.#stamped((batch[0] as Proposal).requestId, commands);
    if (chunk === undefined) this.#proposals.send(batch);
    this.#sentMs = this.#clock.monotonicMs();
    this.#expectBurst(batch, [], this.#options.gatherMs);
    const entry: InFlightEntry = {
      batch,
      commands: commands.length,
      sinceMs: this.#sentMs,
      failed: false,
      seenApplied: () => undefined,
    };
    this.#inFlight.push(entry);
    this.#applier.hurry();
    try {
      return await this.#sendUntilStored(payload, entry);
    } catch (error) {
      if (!(error instanceof PayloadTooLargeError)) throw error;
      this.#leave(entry);
      this.#proposals.forgetSent(batch);
      return await this.#sendSingly(batch, error);
    } finally {
      this.#leave(entry);
    }
  }

  /** Encodes an entry that is about to be sent, and starts timing it. `id` is that of its first command. */
  #stamped(id: string, commands: readonly Uint8Array[]): Uint8Array {
    const { timeNs, era } = this.#stamp();
    this.#latency.sent({ id, timeNs }, this.#clock.monotonicMs());
    return encodeEntry(timeNs, commands, era);
  }

  #leave(entry: InFlightEntry): void {
    const at = this.#inFlight.indexOf(entry);
    if (at >= 0) this.#inFlight.splice(at, 1);
  }

  async #sendUntilStored(payload: Uint8Array, entry: InFlightEntry): Promise<boolean> {
    const { batch } = entry;
    let maybeStored = false;
    for (let failures = 1; ; failures++) {
      try {
        await this.#append(payload, entry);
        this.#proposals.obstacle = undefined;
        this.#warnedMs = Number.NEGATIVE_INFINITY;
        return true;
      } catch (error) {
        if (error instanceof PayloadTooLargeError) throw error;
        this.#proposals.obstacle = obstacleOf(error);
        entry.failed = true;
        maybeStored ||= !(error instanceof AppendError && error.outcome === "refused");
        this.#warn({ err: error, commands: batch.length, failures, maybeStored }, "cannot append to the log");
      }
      if (!maybeStored) {
        this.#proposals.forgetSent(batch);
        this.#requeue(batch);
        return false;
      }
      await this.#pause(failures);
      this.#dropUnwanted();
      if (!batch.some((proposal) => this.#proposals.isWanted(proposal))) {
        // No caller is left: either the entry was applied, or all callers gave up and its outcome is unknown.
        this.#inDoubt ||= !batch.some((proposal) => proposal.state === "applied");
        this.#proposals.forgetSent(batch);
        return true;
      }
    }
  }

  /** Resolves when the log acknowledges the entry or this replica applies it, whichever happens first. */
  async #append(payload: Uint8Array, entry: InFlightEntry): Promise<void> {
    const seenApplied = new Promise<void>((resolve) => {
      entry.seenApplied = resolve;
    });
    const acknowledged = this.#log.append(payload, undefined, this.#graceMs).then(() => {
      for (const proposal of entry.batch) if (proposal.state === "sent") proposal.state = "stored";
    });
    await Promise.race([acknowledged, seenApplied]);
  }

  /** Appends a barrier to test whether the log accepts writes again (rule 5). */
  async #probe(): Promise<boolean> {
    const id = this.#random.id();
    const command = encodeBarrier(id, this.#random.bytes(SEED_BYTES));
    try {
      await this.#log.append(this.#stamped(id, [command]), undefined, this.#graceMs);
      this.#inDoubt = false;
      return true;
    } catch (error) {
      this.#proposals.obstacle = obstacleOf(error);
      this.#warn({ err: error }, "the log is not accepting writes");
      return false;
    }
  }

  /** Rate-limits warnings during an outage, and logs the suppressed ones at debug level. */
  #warn(fields: object, message: string): void {
    const nowMs = this.#clock.monotonicMs();
    const isDue = nowMs - this.#warnedMs >= WARN_EVERY_MS;
    if (isDue) this.#warnedMs = nowMs;
    this.#logger[isDue ? "warn" : "debug"](fields, message);
  }

  // Requeues at the front, to preserve the order of arrival.
  #requeue(batch: Batch): void {
    for (const proposal of batch) proposal.state = "queued";
    this.#queue = [...batch, ...this.#queue];
  }

  /** Sends each command in its own entry, because the log's payload limit shrank after the batch was formed. */
  async #sendSingly(batch: Batch, error: PayloadTooLargeError): Promise<boolean> {
    const [first, ...others] = batch;
    if (first !== undefined && others.length === 0) {
      // Requeue the command, so that the next attempt splits it to fit the new limit.
      if (entrySizeOf(first.bytes) > this.#log.payloadMax) {
        this.#requeue(batch);
        return false;
      }
      this.#proposals.fail(first, new SteppeError("too-large", error.message, { cause: error }));
      return true;
    }
    let sent = true;
    for (const proposal of batch) {
      if (this.#proposals.isWanted(proposal)) sent = (await this.#sendBatch([proposal])) && sent;
    }
    return sent;
  }

  async #pause(failures: number): Promise<void> {
    const { retryMinMs, retryMaxMs } = this.#options;
    const full = exponentialMs({ baseMs: retryMinMs, maxMs: retryMaxMs }, failures - 1);
    await this.#clock.after(full * (1 - this.#random.fraction() / 2));
  }
}

/**
 * A barrier carries its ID in the fingerprint. Replicas remember a limited number of request IDs, so if barriers had
 * request IDs, reads would evict the idempotency keys of writes.
 */
function encodeBarrier(id: string, seed: Uint8Array): Uint8Array {
  return encodeCommand("", seed, BARRIER, id);
}

function obstacleOf(error: unknown): string | undefined {
  return error instanceof AppendError ? error.obstacle : undefined;
}

function tooLarge(bytes: number, limit: string): SteppeError {
  return new SteppeError("too-large", `the request needs ${bytes} bytes in the log; ${limit}`);
}
