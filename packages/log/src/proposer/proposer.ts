/**
 * Puts commands into the log, many in one entry, and answers each with its outcome.
 *
 * 1. Two entries are on their way at most. What arrives meanwhile gathers into the next one, up to the log's
 *    payload limit (group commit). Behind an entry that is slow or was not taken none is sent, and behind any other
 *    one only at least half as many commands: an entry costs the same however few are in it. Two
 *    commands that set the same thing never share one. All this is decided in `next-entry.ts`.
 * 2. A caller is answered when this replica has applied and kept its command, whichever copy of it. The
 *    state machine tells copies by the request ID, so the outcome is the first one's.
 * 3. An entry whose acknowledgement did not come is sent again, the same bytes, for as long as
 *    somebody waits for one of its commands that was not seen applied.
 * 4. Nothing is sent for a caller that gave up or whose deadline has passed.
 * 5. When the log is in doubt (an entry's fate stayed unknown) a barrier goes first, and commands
 *    only after it was acknowledged. So when a log stops taking writes, the commands of two entries at most
 *    have an unknown outcome; all later ones are refused for certain, and none of them comes up by
 *    surprise when the log is back.
 * 6. What is deferrable (see `isDeferrable`) goes with the next entry, or once the last entry is `gatherMs` old,
 *    or there is much of it.
 * 7. While nothing is heard of the log, what was not sent is refused at once, and not at its deadline: this
 *    process may be cut off alone, and another server take it in time.
 * 8. A command that is too large for an entry is cut into pieces, each an entry. Nothing is done before the last one.
 * 9. After the entry of a crowd, the next one waits until it is as large: for `gatherMs` from when that entry was sent,
 *    or `lingerMs` from when its callers were answered. Otherwise the first to come back would each take an entry.
 */

import { type Clock, type Logger, type Random, SteppeError } from "@steppe/model";
import type { Outcome } from "@steppe/proto";
import type { Applied, Applier } from "../applier/applier.ts";
import { AppendError, PayloadTooLargeError, type ReplicatedLog, SILENCE_MAX_MS } from "../log.ts";
import { conflictsOf } from "./conflicts.ts";
import { DeadlineAlarm } from "./deadline-alarm.ts";
import { cutCommand, encodeCommand, encodeEntry, entrySizeOf } from "./entry-bytes.ts";
import {
  type Ahead,
  type Crowd,
  type EntryOptions,
  isDeferrable,
  isRecurring,
  nextEntryLength,
  nextEntryMs,
} from "./next-entry.ts";
import { type Batch, type CommandKind, noQuorum, type Proposal, Proposals } from "./proposals.ts";
import { needsVersionMarker, VERSION_MARKER } from "./version-marker.ts";

export interface ProposeOptions {
  /** Names the request over retries; by default each proposal is a request of its own. */
  readonly requestId?: string | undefined;
  /** Of what was asked for under that ID; the outcome tells that of the first request. */
  readonly fingerprint?: string | undefined;
  /** It may come again after a long time. */
  readonly rememberLong?: boolean | undefined;
  /** Ends the wait. A command that was sent may still take effect. */
  readonly signal?: AbortSignal | undefined;
  /** Milliseconds until the caller wants an answer, whatever it is. */
  readonly timeoutMs?: number | undefined;
}

export interface Proposer {
  /**
   * Resolves with the outcome, which may be a refusal of the state machine. Rejects with
   * `SteppeError`: "too-large"; "no-quorum", when the command did not and will not take effect;
   * "outcome-unknown", when it may.
   */
  propose(kind: CommandKind, options?: ProposeOptions): Promise<Outcome>;
  /** Resolves with the index of an entry that was appended after the call and is applied here. Rejects with "no-quorum". */
  barrier(signal?: AbortSignal): Promise<number>;
  /** Takes no more; resolves when everyone who waits was answered. */
  close(): Promise<void>;
}

export interface ProposerOptions extends EntryOptions {
  /** Default for `timeoutMs`. */
  readonly timeoutMs: number;
  /** Largest command, bytes. */
  readonly commandBytesMax: number;
  /** Silence of the log after which this process counts as cut off. */
  readonly silenceMaxMs: number;
  /** Pause before the first retry; doubles up to the maximum. Up to half of it is jitter. */
  readonly retryMinMs: number;
  readonly retryMaxMs: number;
}

const DEFAULTS: ProposerOptions = {
  timeoutMs: 10_000,
  // Three times what a request may have, in the API's JSON: every replica holds it, and six versions of a job.
  commandBytesMax: 16 * 1024 * 1024,
  commandsMax: 4096,
  slowMs: 250,
  gatherMs: 50,
  gatherBytes: 32 * 1024,
  crowdMin: 8,
  lingerMs: 10,
  silenceMaxMs: SILENCE_MAX_MS,
  retryMinMs: 20,
  // A NATS cluster elects a stream leader in a few seconds; this is not to add to it.
  retryMaxMs: 100,
};

export interface ProposerDependencies {
  readonly log: ReplicatedLog;
  /** Of this replica; listening begins at once. */
  readonly applier: Pick<Applier<unknown>, "onDurable" | "onFatal">;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Whether all who read the log know commands that come in pieces (rule 8); default: they do. */
  readonly mayCut?: () => boolean;
  readonly options?: Partial<ProposerOptions>;
}

export function createProposer(dependencies: ProposerDependencies): Proposer {
  return new LogProposer(dependencies);
}

const BARRIER: CommandKind = { $case: "Barrier", value: { Keys: undefined } };
const SEED_BYTES = 16;
const WARN_EVERY_MS = 2000;

/** An entry that was sent, until the log has it or it is given up. */
interface UnderWay extends Ahead {
  readonly batch: Batch;
  failed: boolean;
  /** To be called when a record with it comes up here. */
  seenApplied: () => void;
}

class LogProposer implements Proposer {
  readonly #log: ReplicatedLog;
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #logger: Logger;
  readonly #options: ProposerOptions;
  readonly #mayCut: () => boolean;
  readonly #proposals: Proposals;
  readonly #stopListening: () => void;
  /** Rings when what is deferrable has waited long enough. */
  readonly #gathered: DeadlineAlarm;
  #queue: Proposal[] = [];
  #queuedBarrier: Proposal | undefined;
  /** Loops that send one entry after the other, two at most. */
  #senders = 0;
  /** One is about to begin. */
  #beginning = false;
  /** When the last entry was sent, on the monotonic clock. */
  #sentMs = Number.NEGATIVE_INFINITY;
  #crowd: Crowd | undefined;
  #warnedMs = Number.NEGATIVE_INFINITY;
  #inDoubt = false;
  readonly #underWay: UnderWay[] = [];
  #closed: SteppeError | undefined;

  constructor({ log, applier, clock, random, logger, mayCut = () => true, options }: ProposerDependencies) {
    this.#log = log;
    this.#clock = clock;
    this.#random = random;
    this.#logger = logger;
    this.#options = { ...DEFAULTS, ...options };
    this.#mayCut = mayCut;
    this.#proposals = new Proposals(clock);
    this.#gathered = new DeadlineAlarm(clock, () => {
      this.#go();
      return Number.POSITIVE_INFINITY;
    });
    this.#stopListening = applier.onDurable((applied) => this.#answer(applied));
    applier.onFatal((error) => this.#stop(error));
  }

  async propose(kind: CommandKind, options: ProposeOptions = {}): Promise<Outcome> {
    const { requestId, signal, timeoutMs = this.#options.timeoutMs } = options;
    if (this.#closed !== undefined) throw this.#closed;
    signal?.throwIfAborted();
    const known = requestId === undefined ? undefined : this.#proposals.find(requestId);
    const proposal = known ?? this.#enqueue(kind, options);
    return (await this.#proposals.join(proposal, timeoutMs, signal)).outcome;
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

  async close(): Promise<void> {
    this.#closed ??= new SteppeError("no-quorum", "the server is shutting down");
    await this.#proposals.close();
    this.#gathered.stop();
    this.#stopListening();
  }

  #answer({ index, entry, outcomes }: Applied<unknown>): void {
    const batch = this.#proposals.applied(entry.Commands, index, outcomes);
    if (batch === undefined) return;
    this.#underWay.find((sent) => sent.batch === batch)?.seenApplied();
    this.#expectAgain(batch, this.#queue, this.#options.lingerMs);
    if (this.#queue.length > 0) this.#go();
  }

  /** Rule 9. `others` wait already, and go with those who come back. */
  #expectAgain(batch: Batch, others: Batch, ms: number): void {
    const callers = batch.filter(({ recurring }) => recurring).length;
    if (callers < this.#options.crowdMin) return;
    const commands = callers + others.filter(({ recurring }) => recurring).length;
    this.#crowd = { commands, untilMs: this.#clock.monotonicMs() + ms };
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

  #enqueue(kind: CommandKind, { requestId: name, fingerprint, rememberLong }: ProposeOptions = {}): Proposal {
    if (this.#isCutOff()) throw noQuorum();
    const requestId = name ?? this.#random.id();
    const seed = this.#random.bytes(SEED_BYTES);
    const bytes =
      kind === BARRIER
        ? encodeBarrier(requestId, seed)
        : encodeCommand(requestId, seed, kind, fingerprint, rememberLong);
    const max = this.#options.commandBytesMax;
    if (bytes.length > max) throw tooLarge(bytes.length, `the limit is ${max} bytes`);
    if (entrySizeOf(bytes) > this.#log.payloadMax) {
      const limit = `the limit is ${this.#log.payloadMax} bytes`;
      // Its worker makes several of it: applied in one go, it would hold up every replica.
      if (kind.$case === "ApplyPlan") throw tooLarge(bytes.length, `${limit} for a plan`);
      if (!this.#mayCut()) throw tooLarge(bytes.length, `${limit} until all servers of the region are upgraded`);
    }
    const proposal = this.#proposals.add({
      requestId,
      isNamed: name !== undefined,
      bytes,
      conflicts: conflictsOf(kind),
      deferrable: isDeferrable(kind),
      recurring: isRecurring(kind),
      marked: needsVersionMarker(kind, rememberLong),
    });
    this.#queue.push(proposal);
    this.#go();
    return proposal;
  }

  /** Sends what is queued once it is due, unless it has to wait for an entry that is under way. */
  #go(): void {
    if (this.#beginning) return;
    const dueMs = this.#dueMs(this.#senders);
    if (dueMs > this.#clock.monotonicMs()) {
      this.#gathered.watch(dueMs);
      return;
    }
    this.#beginning = true;
    // Not at once: requests that the event loop found at the same time go into the same entry.
    const begin = () => {
      this.#beginning = false;
      void this.#run();
    };
    if (this.#clock.afterTurn === undefined) queueMicrotask(begin);
    else this.#clock.afterTurn(begin);
  }

  /** When the next entry is due, on the monotonic clock, for a sender beside that many others. */
  #dueMs(senders: number): number {
    const nowMs = this.#clock.monotonicMs();
    const [ahead] = this.#underWay;
    return nextEntryMs(
      { queue: this.#queue, nowMs, crowd: this.#crowd, sentMs: this.#sentMs, senders, ahead },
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
    if (this.#queue.length > 0) this.#go();
  }

  #isDue(): boolean {
    return this.#dueMs(this.#senders - 1) <= this.#clock.monotonicMs();
  }

  /**
   * Drops what nobody waits for any more (rule 4), and refuses the rest while cut off (rule 7); false when nothing is
   * left.
   */
  #dropUnwanted(): boolean {
    if (this.#isCutOff()) for (const proposal of this.#queue) this.#proposals.fail(proposal, noQuorum());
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

  /** False when it should be tried again, or something else first, after a pause. */
  async #sendBatch(batch: Batch): Promise<boolean> {
    const [first] = batch;
    const payloadMax = this.#log.payloadMax;
    if (first === undefined || batch.length > 1 || entrySizeOf(first.bytes) <= payloadMax) {
      const commands = batch.map(({ bytes }) => bytes);
      if (batch.some(({ marked }) => marked)) commands.push(VERSION_MARKER);
      return await this.#sendEntry(batch, commands);
    }
    const pieces = cutCommand(first.bytes, first.requestId, this.#random.id(), payloadMax);
    for (const piece of pieces.slice(0, -1)) {
      if (!(await this.#sendEntry(batch, [piece], "piece"))) return false;
      if (!this.#proposals.isWanted(first)) return true;
    }
    return await this.#sendEntry(batch, pieces.slice(-1));
  }

  /** Rule 3. As `#sendBatch`; a `piece` does not yet do anything. */
  async #sendEntry(batch: Batch, commands: readonly Uint8Array[], piece?: "piece"): Promise<boolean> {
    const payload = encodeEntry(this.#clock.wallNs(), commands);
    if (piece === undefined) this.#proposals.send(batch);
    this.#sentMs = this.#clock.monotonicMs();
    this.#expectAgain(batch, [], this.#options.gatherMs);
    const entry: UnderWay = {
      batch,
      commands: commands.length,
      sinceMs: this.#sentMs,
      failed: false,
      seenApplied: () => undefined,
    };
    this.#underWay.push(entry);
    try {
      return await this.#sendUntilTaken(payload, entry);
    } catch (error) {
      if (!(error instanceof PayloadTooLargeError)) throw error;
      this.#leave(entry);
      this.#proposals.forgetSent(batch);
      return await this.#sendSingly(batch, error);
    } finally {
      this.#leave(entry);
    }
  }

  #leave(entry: UnderWay): void {
    const at = this.#underWay.indexOf(entry);
    if (at >= 0) this.#underWay.splice(at, 1);
  }

  async #sendUntilTaken(payload: Uint8Array, entry: UnderWay): Promise<boolean> {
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
        // Either it came up, and the log is well, or all gave up, and nobody knows.
        this.#inDoubt ||= !batch.some((proposal) => proposal.state === "applied");
        this.#proposals.forgetSent(batch);
        return true;
      }
    }
  }

  /** Until the log has it: it was acknowledged, or came up here, whichever is first. */
  async #append(payload: Uint8Array, entry: UnderWay): Promise<void> {
    const seenApplied = new Promise<void>((resolve) => {
      entry.seenApplied = resolve;
    });
    const acknowledged = this.#log.append(payload).then(() => {
      for (const proposal of entry.batch) if (proposal.state === "sent") proposal.state = "stored";
    });
    await Promise.race([acknowledged, seenApplied]);
  }

  /** Rule 5. */
  async #probe(): Promise<boolean> {
    const command = encodeBarrier(this.#random.id(), this.#random.bytes(SEED_BYTES));
    try {
      await this.#log.append(encodeEntry(this.#clock.wallNs(), [command]));
      this.#inDoubt = false;
      return true;
    } catch (error) {
      this.#proposals.obstacle = obstacleOf(error);
      this.#warn({ err: error }, "the log is not accepting writes");
      return false;
    }
  }

  /** An outage is many failures; the rest of them are for debugging. */
  #warn(fields: object, message: string): void {
    const nowMs = this.#clock.monotonicMs();
    const isDue = nowMs - this.#warnedMs >= WARN_EVERY_MS;
    if (isDue) this.#warnedMs = nowMs;
    this.#logger[isDue ? "warn" : "debug"](fields, message);
  }

  // In front: they came first.
  #requeue(batch: Batch): void {
    for (const proposal of batch) proposal.state = "queued";
    this.#queue = [...batch, ...this.#queue];
  }

  /** The log's limit became smaller since they were gathered: each goes on its own. */
  async #sendSingly(batch: Batch, error: PayloadTooLargeError): Promise<boolean> {
    const [first, ...others] = batch;
    if (first !== undefined && others.length === 0) {
      // Now it can be cut, or cut smaller.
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
    const full = Math.min(retryMaxMs, retryMinMs * 2 ** Math.min(failures - 1, 10));
    await this.#clock.after(full * (1 - this.#random.fraction() / 2));
  }
}

/**
 * The ID goes in the fingerprint. Replicas remember a limited number of request IDs, so with one each, reads would displace
 * the idempotency keys of writes.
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
