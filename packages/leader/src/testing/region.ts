import { type Clock, type Logger, type Random, silentLogger } from "@steppe/model";
import { type Command, Entry, type Outcome } from "@steppe/proto";
import { createStepClock, type StepClock, seededRandom } from "@steppe/runtime/internal";
import type { AppliedEntry, Bus, Propose } from "@steppe/server/internal";
import { apply, type State, type StateView } from "@steppe/state";
import { stateAt } from "@steppe/state/internal";
import type { LeaderDeps } from "../duties.ts";
import { LocalBus } from "./local-bus.ts";

/** A shared abort reason. The default reason would create an exception each time. */
const ANSWERED = new Error("answered");

/**
 * A region in one process: the log is an array, which replicas of the real state machine apply. Entries pass through
 * the production codecs, so replicas share no objects. Each proposal gets its own entry, without batching.
 */
export class TestRegion {
  readonly clock: StepClock = createStepClock();
  readonly bus: LocalBus = new LocalBus();
  readonly log: Uint8Array[] = [];
  readonly members: Member[] = [];
  #lastTime = 0;
  #lastTimeAtMs = 0;

  /** Adds a simulated process with an up-to-date replica. `clock` overrides the region's clock for that process. */
  member(name: string, clock: Clock = this.clock): Member {
    const member = new Member(this, name, clock, this.members.length + 1);
    this.members.push(member);
    member.catchUp();
    return member;
  }

  /** Appends the command. Entry timestamps keep advancing even where the proposer's clock, `wallNs`, is behind. */
  append(command: Command, wallNs: number): void {
    const nowMs = this.clock.monotonicMs();
    const reckonedNs = this.#lastTime + (nowMs - this.#lastTimeAtMs) * 1e6;
    this.#lastTime = Math.max(wallNs, reckonedNs);
    this.#lastTimeAtMs = nowMs;
    this.log.push(Entry.encode({ Time: this.#lastTime, Commands: [command] }).finish());
    for (const member of this.members) member.catchUp();
  }
}

/** One simulated process of the region: a replica with connections to the log and the bus. */
export class Member implements LeaderDeps {
  readonly name: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger = silentLogger;
  readonly bus: Bus;
  readonly state: State = stateAt();
  readonly view: StateView = this.state;
  /** No node is in the heartbeat grace period that follows an election, as on a server that has just started. */
  readonly nodes: LeaderDeps["nodes"] = { graceLeftMs: () => undefined };
  /** While true, the replica applies no entries. Call `catchUp` after clearing the flag. */
  lagging = false;
  /** While true, this member is partitioned from the log and the bus, in both directions. */
  cut = false;
  readonly #region: TestRegion;
  readonly #listeners: Set<(applied: AppliedEntry) => void> = new Set();
  readonly #waiting: Map<string, (outcome: Outcome) => void> = new Map();

  constructor(region: TestRegion, name: string, clock: Clock, seed: number) {
    this.#region = region;
    this.name = name;
    this.clock = clock;
    this.random = seededRandom(seed);
    this.bus = region.bus.connect(() => this.cut);
  }

  readonly digest = (): number => this.state.digest.value;

  readonly onApplied = (listener: (applied: AppliedEntry) => void): (() => void) => {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  };

  readonly propose: Propose = async (kind, { requestId, signal, timeoutMs = 10_000 } = {}) => {
    signal?.throwIfAborted();
    const RequestID = requestId ?? this.random.id();
    const applied = new Promise<Outcome>((resolve) => this.#waiting.set(RequestID, resolve));
    await Promise.resolve();
    if (!this.cut) {
      this.#region.append(
        { RequestID, IDSeed: this.random.bytes(16), Kind: kind, Fingerprint: "" },
        this.clock.wallNs(),
      );
    }
    return await this.#within(applied, timeoutMs, signal);
  };

  readonly waitFor = async (index: number, signal?: AbortSignal): Promise<void> => {
    if (this.state.index >= index) return;
    await new Promise<void>((resolve, reject) => {
      const stop = this.onApplied((applied) => {
        if (applied.index < index) return;
        stop();
        resolve();
      });
      signal?.addEventListener("abort", () => {
        stop();
        reject(signal.reason);
      });
    });
  };

  catchUp(): void {
    while (!this.lagging && !this.cut && this.state.index < this.#region.log.length) this.#applyNext();
  }

  #applyNext(): void {
    const index = this.state.index + 1;
    const entry = Entry.decode(this.#region.log[index - 1] as Uint8Array);
    const { outcomes, changes } = apply(this.state, index, entry);
    for (const listener of [...this.#listeners]) listener({ index, entry, outcomes, changes });
    for (const [i, { RequestID }] of entry.Commands.entries()) {
      this.#waiting.get(RequestID)?.(outcomes[i] as Outcome);
      this.#waiting.delete(RequestID);
    }
  }

  async #within<T>(promise: Promise<T>, timeoutMs: number, signal?: AbortSignal): Promise<T> {
    const done = new AbortController();
    const abort = () => done.abort(signal?.reason);
    if (signal?.aborted) abort();
    signal?.addEventListener("abort", abort);
    const timeout = this.clock.after(timeoutMs, done.signal).then(() => {
      throw new Error("no answer from the log");
    });
    try {
      return await Promise.race([promise, timeout]);
    } finally {
      signal?.removeEventListener("abort", abort);
      done.abort(ANSWERED);
    }
  }
}
