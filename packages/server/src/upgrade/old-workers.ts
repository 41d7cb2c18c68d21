import { type Bus, SUBJECTS } from "@steppe/control";
import type { Clock } from "@steppe/model";
import { BrokerDequeueRequest } from "@steppe/proto";
import { LOG_VERSION } from "@steppe/state";

/** The name of an old worker, from the leader to the other servers. */
const SUBJECT = "old-worker";
/** An idle worker asks for work each second, and finds a new leader within half of one. */
const KNOWN_AFTER_MS = 2000;
const GONE_AFTER_MS = 5000;

/** Workers of an older log version. They are not members: only the leader hears of them, when they ask for work. */
export class OldWorkers {
  readonly #bus: Bus;
  readonly #clock: Clock;
  #last = { name: "", heardMs: Number.NEGATIVE_INFINITY };
  #listensSinceMs = Number.POSITIVE_INFINITY;

  constructor(bus: Bus, clock: Clock) {
    this.#bus = bus;
    this.#clock = clock;
    // Ends when the bus is closed.
    bus.subscribe(SUBJECT, (name) => this.#heard(Buffer.from(name).toString()), new AbortController().signal);
  }

  /** The name of one that is running. */
  get running(): string | undefined {
    return this.#clock.monotonicMs() - this.#last.heardMs < GONE_AFTER_MS ? this.#last.name : undefined;
  }

  /** For the leader: it has led long enough to have heard every worker. */
  get allHeard(): boolean {
    return this.#clock.monotonicMs() - this.#listensSinceMs >= KNOWN_AFTER_MS;
  }

  /** The bus for the leader's broker. A subscription of its own would hide from workers that nobody leads. */
  readonly brokerBus: Bus = {
    publish: (...args) => this.#bus.publish(...args),
    request: (...args) => this.#bus.request(...args),
    subscribe: (...args) => this.#bus.subscribe(...args),
    serve: (subject, handle, signal) => {
      if (subject !== SUBJECTS.dequeue) return this.#bus.serve(subject, handle, signal);
      this.#listensSinceMs = this.#clock.monotonicMs();
      const noting: typeof handle = (payload) => {
        this.#note(BrokerDequeueRequest.decode(payload));
        return handle(payload);
      };
      this.#bus.serve(subject, noting, signal);
    },
  };

  #note({ WorkerID, LogVersion = 0 }: BrokerDequeueRequest): void {
    if (LogVersion >= LOG_VERSION) return;
    this.#heard(WorkerID);
    this.#bus.publish(SUBJECT, Buffer.from(WorkerID));
  }

  #heard(name: string): void {
    this.#last = { name, heardMs: this.#clock.monotonicMs() };
  }
}
