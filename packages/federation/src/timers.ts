// Keeps the timers of the loop over other regions on every server, so that an election does not restart them. A timer
// says for how long a condition has been observed, such as that a region has no node for a job.
//
// 1. The leader saves the timers of each subject that it observes, and publishes them on the bus. A server that starts
//    asks the others for theirs.
// 2. The next leader resumes a timer if its own first observation shows the same condition.
// 3. A timer stands still while no leader observes, so it never fires earlier than under a single leader.
// 4. After `GAP_MAX_MS` without an observation, timers start again: the condition may have ended meanwhile.

import type { Clock, Logger } from "@steppe/model";
import { type FederationTimer, FederationTimers } from "@steppe/proto";
import { type Bus, SUBJECTS } from "@steppe/server";

/** Outlasts a NATS election of 9 s, and the expiry of the leader's lease. */
export const GAP_MAX_MS = 15_000;
const PUBLISH_EVERY_MS = 400;
/** Half of NATS's default payload limit, or about 10,000 timers. The others of the subject restart with a new leader. */
const MESSAGE_BYTES_MAX = 512 * 1024;

/** Milliseconds by timer name. The name includes whatever restarts the timer when it changes. */
export type Elapsed = Iterable<readonly [name: string, ms: number]>;

/** The timers of one subject. */
export interface SavedTimers {
  load(): ReadonlyMap<string, number>;
  /** Replaces all timers with those of an observation made now. `elapsed` is called later, if at all. */
  save(elapsed: () => Elapsed): void;
}

export const UNSAVED: SavedTimers = { load: () => new Map(), save: () => undefined };

interface Observation {
  readonly atMs: number;
  elapsed(): Elapsed;
}

export interface TimersDeps {
  readonly server: string;
  readonly bus: Pick<Bus, "publish" | "subscribe">;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class Timers {
  readonly #deps: TimersDeps;
  readonly #subjects = new Map<string, Observation>();
  #publishedMs = -Infinity;

  /** Follows the leader's timers until the signal aborts. */
  constructor(deps: TimersDeps, signal: AbortSignal) {
    this.#deps = deps;
    const { bus } = deps;
    bus.subscribe(SUBJECTS.timers, (payload) => this.#adopt(FederationTimers.decode(payload)), signal);
    bus.subscribe(SUBJECTS.timersWanted, () => this.#publishAll(), signal);
    this.#send(SUBJECTS.timersWanted, new Uint8Array());
  }

  of(subject: string): SavedTimers {
    return {
      load: () => new Map(this.#recent().get(subject)?.elapsed()),
      save: (elapsed) => void this.#subjects.set(subject, { atMs: this.#deps.clock.monotonicMs(), elapsed }),
    };
  }

  /** The leader calls this in each round. */
  publish(): void {
    const nowMs = this.#deps.clock.monotonicMs();
    if (nowMs - this.#publishedMs < PUBLISH_EVERY_MS) return;
    this.#publishedMs = nowMs;
    this.#publishAll();
  }

  #publishAll(): void {
    for (const [Subject, { atMs, elapsed }] of this.#recent()) {
      const Timers: FederationTimer[] = [];
      let bytes = 0;
      for (const [Name, ms] of elapsed()) {
        bytes += Buffer.byteLength(Name) + 16;
        if (bytes > MESSAGE_BYTES_MAX) break;
        Timers.push({ Name, ElapsedMs: Math.floor(ms) });
      }
      const AgeMs = Math.ceil(this.#deps.clock.monotonicMs() - atMs);
      this.#send(
        SUBJECTS.timers,
        FederationTimers.encode({ Subject, AgeMs, Timers, Sender: this.#deps.server }).finish(),
      );
    }
  }

  #send(subject: string, payload: Uint8Array): void {
    try {
      this.#deps.bus.publish(subject, payload);
    } catch (err) {
      this.#deps.logger.debug({ err }, "cannot share the timers of failovers and rollouts");
    }
  }

  #adopt({ Subject, AgeMs, Timers, Sender }: FederationTimers): void {
    const atMs = this.#deps.clock.monotonicMs() - AgeMs;
    // The time in transit makes a message look newer than it is, so its echo could replace a later observation.
    if (Sender === this.#deps.server || atMs <= (this.#subjects.get(Subject)?.atMs ?? -Infinity)) return;
    this.#subjects.set(Subject, { atMs, elapsed: () => Timers.map(({ Name, ElapsedMs }) => [Name, ElapsedMs]) });
  }

  #recent(): ReadonlyMap<string, Observation> {
    const nowMs = this.#deps.clock.monotonicMs();
    for (const [subject, { atMs }] of this.#subjects) if (nowMs - atMs > GAP_MAX_MS) this.#subjects.delete(subject);
    return this.#subjects;
  }
}
