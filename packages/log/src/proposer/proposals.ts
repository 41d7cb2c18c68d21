/**
 * Tracks which callers wait for which command, and their deadlines. `proposer.ts` does the sending.
 *
 * 1. A proposal is one command under one request ID; several callers may wait for it.
 * 2. A proposal is `queued` (certainly not stored), `sent`, `stored` (acknowledged), or `applied` on this replica.
 * 3. A caller's promise settles once: by the outcome, the deadline, the abort signal, or a failure. The error at the
 *    deadline depends on the state: a queued or refused command never takes effect, whereas a sent command may.
 * 4. A proposal without callers is dropped. If it was still queued, it is never sent.
 *
 * There are tens of thousands of proposals per second, so only those with a caller-supplied request ID are kept in a
 * `Map`. The rest are found through the batch in which they were sent. Looking up new strings in a `Map` is expensive,
 * and the tables that V8 discards as the map changes keep their contents alive until the next major garbage collection.
 */
import { type Clock, SteppeError } from "@steppe/model";
import type { Command, Outcome } from "@steppe/proto";
import type { Conflicts } from "./conflicts.ts";
import { DeadlineAlarm } from "./deadline-alarm.ts";

export type CommandKind = NonNullable<Command["Kind"]>;

/** The result for a caller: the command's outcome, and the index of the entry that delivered the outcome. */
export interface Answer {
  readonly index: number;
  readonly outcome: Outcome;
}

export interface Caller {
  /** Monotonic time, in milliseconds. */
  readonly deadline: number;
  /** How many entries of this proposer had been applied when the caller came. */
  readonly entries: number;
  readonly unlessSent: AbortSignal | undefined;
  resolve(answer: Answer): void;
  reject(error: unknown): void;
}

export interface Proposal {
  readonly requestId: string;
  /** Whether the caller supplied the request ID, in which case other callers may join with the same ID. */
  readonly isNamed: boolean;
  /** The encoded command. Released when the proposal is dropped. */
  bytes: Uint8Array;
  readonly conflicts: Conflicts;
  /** Whether the command may be delayed to share an entry. */
  readonly deferrable: boolean;
  /** Whether the caller is likely to write again right after the response. */
  readonly recurring: boolean;
  readonly callers: Caller[];
  state: "queued" | "sent" | "stored" | "applied";
  /** Position in the array of open proposals, for constant-time removal. */
  place: number;
}

/** The commands of one entry, in its order. */
export type Batch = readonly Proposal[];

type CommandNames = Pick<Command, "RequestID" | "Fingerprint">;

const NO_BYTES = new Uint8Array();
/** A log that has taken an entry within this time, beyond its usual latency, has a leader. */
const BUSY_MS = 1_000;

export class Proposals {
  readonly #clock: Clock;
  readonly #named = new Map<string, Proposal>();
  /** The proposals that callers still wait for, in the first `#count` slots. */
  readonly #open: (Proposal | undefined)[] = [];
  #count = 0;
  readonly #sent: Batch[] = [];
  readonly #alarm: DeadlineAlarm;
  /** Resolvers of the pending `close` calls. There can be several: a server may be stopped while it restarts. */
  readonly #closing: (() => void)[] = [];
  /** How many entries of this proposer have been applied, and when the last one was. */
  #entries = 0;
  #appliedMs = Number.NEGATIVE_INFINITY;
  /** Why the log rejects appends, if it gave a reason that an operator must act on. */
  obstacle: string | undefined;

  /** `graceMs` postpones all deadlines, also those of callers that already wait. */
  constructor(clock: Clock, graceMs: () => number) {
    this.#clock = clock;
    this.#alarm = new DeadlineAlarm(clock, (nowMs) => {
      const ms = graceMs();
      return this.#expire(nowMs - ms) + ms;
    });
  }

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  /** Finds the open proposal with this caller-supplied request ID. */
  find(requestId: string): Proposal | undefined {
    return this.#named.get(requestId);
  }

  add(given: Omit<Proposal, "callers" | "state" | "place">): Proposal {
    const { requestId, isNamed, bytes, conflicts, deferrable, recurring } = given;
    const place = this.#count++;
    const proposal: Proposal = {
      requestId,
      isNamed,
      bytes,
      conflicts,
      deferrable,
      recurring,
      callers: [],
      state: "queued",
      place,
    };
    this.#open[place] = proposal;
    if (isNamed) this.#named.set(requestId, proposal);
    return proposal;
  }

  /** Adds a caller to the proposal. Resolves with the outcome, or rejects on timeout, abort or failure (rule 3). */
  join(proposal: Proposal, timeoutMs: number, signal?: AbortSignal, unlessSent?: AbortSignal): Promise<Answer> {
    const deadline = this.#clock.monotonicMs() + timeoutMs;
    return new Promise((resolve, reject) => {
      const stop = () => {
        this.#leave(proposal, caller);
        reject(signal?.reason);
      };
      const caller: Caller = {
        deadline,
        entries: this.#entries,
        unlessSent,
        resolve: (answer) => {
          signal?.removeEventListener("abort", stop);
          resolve(answer);
        },
        reject: (error) => {
          signal?.removeEventListener("abort", stop);
          reject(error);
        },
      };
      proposal.callers.push(caller);
      signal?.addEventListener("abort", stop, { once: true });
      this.#alarm.watch(deadline);
    });
  }

  /** Rejects the callers whose `unlessSent` has aborted. The proposal must be queued. */
  dismissGone(proposal: Proposal): void {
    for (let at = proposal.callers.length - 1; at >= 0; at--) {
      const caller = proposal.callers[at] as Caller;
      if (!caller.unlessSent?.aborted) continue;
      caller.reject(caller.unlessSent.reason);
      this.#leave(proposal, caller);
    }
  }

  /** Marks the proposals as sent in one entry. */
  send(batch: Batch): void {
    for (const proposal of batch) proposal.state = "sent";
    this.#sent.push(batch);
  }

  /** Stops tracking a sent batch, because its entry was applied, was rejected, or has no callers left. */
  forgetSent(batch: Batch): void {
    const at = this.#sent.indexOf(batch);
    if (at >= 0) this.#sent.splice(at, 1);
  }

  /**
   * Handles an applied entry: resolves the callers of its commands, including callers that proposed the same request
   * ID. Returns the entry's batch if this proposer sent the entry.
   */
  applied(commands: readonly CommandNames[], index: number, outcomes: readonly Outcome[]): Batch | undefined {
    const batch = this.#sent.find((sent) => isBatchOf(commands, sent));
    if (batch !== undefined) {
      this.forgetSent(batch);
      this.#entries += 1;
      this.#appliedMs = this.#clock.monotonicMs();
    }
    if (batch === undefined && this.#named.size === 0) return undefined;
    for (const [i, { RequestID }] of commands.entries()) {
      const proposal = batch === undefined ? this.#named.get(RequestID) : batch[i];
      const outcome = outcomes[i];
      if (proposal !== undefined && outcome !== undefined) this.#answer(proposal, { index, outcome });
    }
    return batch;
  }

  #answer(proposal: Proposal, answer: Answer): void {
    proposal.state = "applied";
    for (const caller of proposal.callers) caller.resolve(answer);
    this.#forget(proposal);
  }

  fail(proposal: Proposal, error: unknown): void {
    for (const caller of proposal.callers) caller.reject(error);
    this.#forget(proposal);
  }

  failAll(errorOf: (proposal: Proposal) => unknown): void {
    for (const proposal of this.#all()) this.fail(proposal, errorOf(proposal));
  }

  /** Whether any caller still waits for the proposal. */
  isWanted(proposal: Proposal): boolean {
    return proposal.callers.length > 0;
  }

  /** Resolves once no proposal is open. No proposal may be added after this call. */
  async close(): Promise<void> {
    if (this.#count > 0) {
      await new Promise<void>((resolve) => {
        this.#closing.push(resolve);
      });
    }
    this.#alarm.stop();
  }

  #all(): Proposal[] {
    return this.#open.slice(0, this.#count) as Proposal[];
  }

  #leave(proposal: Proposal, caller: Caller): void {
    const at = proposal.callers.indexOf(caller);
    if (at >= 0) proposal.callers.splice(at, 1);
    if (proposal.callers.length === 0) this.#forget(proposal);
  }

  #forget(proposal: Proposal): void {
    proposal.callers.length = 0;
    proposal.bytes = NO_BYTES;
    if (this.#open[proposal.place] !== proposal) return;
    this.#count -= 1;
    const last = this.#open[this.#count] as Proposal;
    this.#open[proposal.place] = last;
    last.place = proposal.place;
    this.#open[this.#count] = undefined;
    if (proposal.isNamed) this.#named.delete(proposal.requestId);
    if (this.#count === 0) for (const closed of this.#closing.splice(0)) closed();
  }

  #expire(nowMs: number): number {
    let earliest = Number.POSITIVE_INFINITY;
    for (const proposal of this.#all()) {
      for (const caller of [...proposal.callers]) {
        if (caller.deadline > nowMs) {
          earliest = Math.min(earliest, caller.deadline);
          continue;
        }
        const isBusy = this.#entries > caller.entries && nowMs - this.#appliedMs < BUSY_MS;
        caller.reject(deadlineError(proposal, this.obstacle, isBusy));
        this.#leave(proposal, caller);
      }
    }
    return earliest;
  }
}

function isBatchOf(commands: readonly CommandNames[], batch: Batch): boolean {
  // A barrier has no request ID; its ID is in the fingerprint.
  const idAt = (i: number): string | undefined => commands[i]?.RequestID || commands[i]?.Fingerprint;
  return batch.length === commands.length && batch.every(({ requestId }, i) => requestId === idAt(i));
}

/** The error for a log that this server cannot read or write. `obstacle` is a cause that an operator must fix. */
export function noQuorum(cause?: unknown, obstacle?: string): SteppeError {
  const text = obstacle === undefined ? "No cluster leader" : `No cluster leader: ${obstacle}`;
  return new SteppeError("no-quorum", text, cause === undefined ? undefined : { cause });
}

function deadlineError(proposal: Proposal, obstacle: string | undefined, isBusy: boolean): SteppeError {
  switch (proposal.state) {
    case "queued":
      return isBusy && obstacle === undefined
        ? new SteppeError("overloaded", "the region's log is overloaded: earlier writes took all the time; try again")
        : noQuorum(undefined, obstacle);
    case "sent":
      return new SteppeError(
        "outcome-unknown",
        "the log did not acknowledge the write in time; it may still take effect",
      );
    case "stored":
    case "applied":
      return new SteppeError(
        "outcome-unknown",
        "the write is stored and will take effect, but this server did not apply it in time",
      );
  }
}
