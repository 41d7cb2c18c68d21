import { type Clock, SteppeError } from "@steppe/model";
import { OLDEST_PEER } from "@steppe/model/version";
import { BrokerDequeueRequest } from "@steppe/proto";
import { LOG_VERSION } from "@steppe/state";
import { type Bus, SUBJECTS } from "../bus.ts";

/** The bus subject on which the leader announces the name of a worker that needs an older log format. */
const SUBJECT = "old-worker";
/** A new leader hears from all workers within this time: they poll every second, and find a new leader within 0.5 s. */
const KNOWN_AFTER_MS = 2000;
const GONE_AFTER_MS = 5000;

/**
 * Detects workers of the previous release, and refuses older ones. Workers are not in the member list, so only their
 * dequeue requests reveal them.
 */
export class OldWorkers {
  readonly #bus: Bus;
  readonly #clock: Clock;
  #last = { name: "", heardMs: Number.NEGATIVE_INFINITY };
  #listensSinceMs = Number.POSITIVE_INFINITY;

  constructor(bus: Bus, clock: Clock) {
    this.#bus = bus;
    this.#clock = clock;
    // This subscription needs no abort: it ends when the bus is closed.
    bus.subscribe(SUBJECT, (name) => this.#heard(Buffer.from(name).toString()), new AbortController().signal);
  }

  /** The name of a recently active worker that supports only an older log format; undefined if there is none. */
  get running(): string | undefined {
    return this.#clock.monotonicMs() - this.#last.heardMs < GONE_AFTER_MS ? this.#last.name : undefined;
  }

  /** On the leader: whether the broker has run long enough to have had a request from every worker. */
  get allHeard(): boolean {
    return this.#clock.monotonicMs() - this.#listensSinceMs >= KNOWN_AFTER_MS;
  }

  /**
   * The bus for the leader's broker, wrapped to inspect dequeue requests. NATS would count a separate subscription as a
   * responder, so workers would no longer get an immediate "no responders" error while there is no leader.
   */
  readonly brokerBus: Bus = {
    publish: (...args) => this.#bus.publish(...args),
    request: (...args) => this.#bus.request(...args),
    subscribe: (...args) => this.#bus.subscribe(...args),
    serve: (subject, handle, signal) => {
      if (subject !== SUBJECTS.dequeue) return this.#bus.serve(subject, handle, signal);
      this.#listensSinceMs = this.#clock.monotonicMs();
      const noting: typeof handle = async (payload) => {
        this.#note(BrokerDequeueRequest.decode(payload));
        return await handle(payload);
      };
      this.#bus.serve(subject, noting, signal);
    },
  };

  #note({ WorkerID, LogVersion = 0 }: BrokerDequeueRequest): void {
    if (LogVersion >= LOG_VERSION) return;
    if (LogVersion < OLDEST_PEER.logVersion) {
      const why = `worker ${WorkerID} runs a release before ${OLDEST_PEER.release}, and gets no evaluations; upgrade it`;
      throw new SteppeError("refused", why);
    }
    this.#heard(WorkerID);
    this.#bus.publish(SUBJECT, Buffer.from(WorkerID));
  }

  #heard(name: string): void {
    this.#last = { name, heardMs: this.#clock.monotonicMs() };
  }
}
