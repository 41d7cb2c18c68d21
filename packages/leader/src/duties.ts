import type { Clock, Logger, Random } from "@steppe/model";
import {
  type Bus,
  cronTicks,
  type FailoverGrace,
  HEARTBEAT_TIMING,
  type HeartbeatTiming,
  type OnApplied,
  type Propose,
} from "@steppe/server";
import type { StateView } from "@steppe/state";
import { Broker, type BrokerStats } from "./broker/broker.ts";
import { type BrokerOptions, brokerSettings } from "./broker/options.ts";
import { DeploymentWatcher } from "./deployment/loop.ts";
import { runDrains } from "./drain/loop.ts";
import { GC_SETTINGS, type GcSettings } from "./gc/deps.ts";
import { GarbageCollector } from "./gc/loop.ts";
import { runHeartbeats } from "./heartbeat/loop.ts";
import { PeriodicLauncher } from "./periodic/loop.ts";
import { LockExpiry } from "./variable-locks/loop.ts";

/** The combined dependencies of all leader duties. Each duty declares only the subset that it uses. */
export interface LeaderDeps {
  /** How long a log entry usually takes. Default 0. */
  latencyMs?(): number;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly bus: Bus;
  readonly view: StateView;
  readonly propose: Propose;
  readonly onApplied: OnApplied;
  readonly nodes: FailoverGrace;
}

export interface LeaderOptions {
  readonly broker?: BrokerOptions;
  readonly heartbeat?: Partial<HeartbeatTiming>;
  readonly gc?: Partial<GcSettings>;
}

/**
 * The duties that a server runs while it is the leader. `run` is the `OnGain` callback of `Leadership`: it starts all
 * duties of a term, and resolves once the signal has ended them all. If a duty fails, `run` rejects and the server
 * gives up the lease.
 *
 * The broker starts first, so that it sees every evaluation that the other duties cause, such as by marking a node down
 * or launching a periodic job.
 *
 * Elections never restart a timer, or else a duty would starve while terms are shorter than its interval. Each duty
 * reads its times from the state, or every server tracks them from startup, whether it leads or not.
 */
export class LeaderDuties {
  readonly #deps: LeaderDeps;
  readonly #options: LeaderOptions;
  readonly #garbage: GarbageCollector;
  readonly #locks: LockExpiry;
  #broker: Broker | undefined;

  constructor(deps: LeaderDeps, options: LeaderOptions = {}) {
    this.#deps = deps;
    this.#options = options;
    this.#garbage = new GarbageCollector(deps, { ...GC_SETTINGS, ...options.gc });
    this.#locks = new LockExpiry(deps);
  }

  /** Returns undefined unless this server is the leader. */
  brokerStats(): BrokerStats | undefined {
    return this.#broker?.stats();
  }

  readonly run = async (term: number, signal: AbortSignal): Promise<void> => {
    const deps = this.#deps;
    const broker = new Broker(term, deps, brokerSettings(this.#options.broker), signal);
    const timing = { ...HEARTBEAT_TIMING, ...this.#options.heartbeat };
    this.#broker = broker;
    try {
      await Promise.all([
        broker.run(),
        runHeartbeats(term, deps, timing, signal),
        runDrains(term, deps, signal),
        new DeploymentWatcher(term, deps, signal).run(),
        this.#locks.run(term, signal),
        this.#garbage.run(term, signal),
        new PeriodicLauncher(term, { ...deps, ticks: cronTicks }, signal).run(),
      ]);
    } finally {
      this.#broker = undefined;
    }
  };
}
