import { RETRY_MS, retry } from "@steppe/concurrency";
import { LogGapError } from "@steppe/log";
import { type Clock, type Logger, SteppeError } from "@steppe/model";
import { DigestMismatchError } from "@steppe/state";
import type { Server } from "./server.ts";

/** The arguments that the keeper passes to each start of the server. */
export interface StartDeps {
  readonly signal: AbortSignal;
  /** Set if the server is restarted because the region's log lacked records, as after NATS has lost data. */
  readonly lost: LogGapError | undefined;
  onFatal(error: Error): void;
}

export interface KeeperDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called for a failure that restarting the server would not fix. */
  onFatal(error: Error): void;
}

/**
 * A server whose state digest differs from the leader's restarts at most this many times within `MISMATCH_WITHIN_MS`.
 */
const MISMATCHES_MAX = 3;
const MISMATCH_WITHIN_MS = 600_000;

/**
 * Restarts an agent's server, within the process, when the region's log is lost or the server's state diverges. The log
 * may have been rebuilt or replaced, so the new server determines the current log before it serves. Meanwhile there is
 * no server, and requests get a 503.
 */
export class ServerKeeper {
  readonly #start: (deps: StartDeps) => Promise<Server>;
  readonly #deps: KeeperDeps;
  readonly #closing = new AbortController();
  #server: Server | undefined;
  #restarting: Promise<void> | undefined;
  #mismatchesMs: readonly number[] = [];

  constructor(start: (deps: StartDeps) => Promise<Server>, deps: KeeperDeps) {
    this.#start = start;
    this.#deps = deps;
  }

  get server(): Server | undefined {
    return this.#server;
  }

  /** Tries again for as long as the region's log is unavailable. Rejects for any other reason. */
  async start(lostBefore?: LogGapError): Promise<void> {
    let lost = lostBefore;
    const { clock, logger } = this.#deps;
    const { signal } = this.#closing;
    const start = () => {
      const onFatal = (error: Error) => {
        if (error instanceof LogGapError) lost = error;
        this.#failed(error, started);
      };
      const started: Promise<Server> = this.#start({ signal, lost, onFatal }).then((server) => {
        this.#server = server;
        return server;
      });
      return started;
    };
    const server = await retry(clock, signal, start, (err) => {
      if (!(err instanceof SteppeError && err.code === "no-quorum")) throw err;
      logger.warn({ err }, `not serving: ${err.message}; trying again`);
      return RETRY_MS;
    });
    if (server === undefined) throw signal.reason;
  }

  /** Closes the server and starts it again, unless the agent is shutting down. */
  restart(why: unknown): Promise<void> {
    if (this.#closing.signal.aborted) return Promise.resolve();
    this.#restarting ??= this.#again(why).finally(() => {
      this.#restarting = undefined;
    });
    return this.#restarting;
  }

  /** Gives up the region's leadership and stops competing for it, but keeps serving. */
  async handOver(): Promise<void> {
    await this.#server?.handOver();
  }

  async close(): Promise<void> {
    this.#closing.abort(new SteppeError("no-quorum", "this agent is shutting down"));
    await this.#restarting;
    await this.#server?.close();
  }

  #failed(error: Error, started: Promise<Server>): void {
    if (error instanceof LogGapError || this.#mayBeOfAnotherLog(error)) void this.#replace(started, error);
    else {
      this.#closing.abort(error);
      this.#deps.onFatal(error);
    }
  }

  /**
   * Restarts the failed server, unless it was already replaced. Waits for its start first, because a server can fail
   * while starting, as when replaying its journal gives a divergent state.
   */
  async #replace(started: Promise<Server>, why: Error): Promise<void> {
    const server = await started.catch(() => undefined);
    await this.#restarting;
    // Not awaited, or this call would keep the old state in memory while the next server loads another.
    if (server !== undefined && server === this.#server) void this.restart(why);
  }

  /**
   * Whether to restart because the hash of this server's state differs from the leader's. The cause is either different
   * log entries, as when NATS came back with an older log, or a fault of this machine. A restart reloads the state from
   * disk and compares again. After repeated mismatches, the process exits.
   */
  #mayBeOfAnotherLog(error: Error): boolean {
    if (!(error instanceof DigestMismatchError)) return false;
    const nowMs = this.#deps.clock.monotonicMs();
    this.#mismatchesMs = [...this.#mismatchesMs.filter((ms) => nowMs - ms < MISMATCH_WITHIN_MS), nowMs];
    return this.#mismatchesMs.length <= MISMATCHES_MAX;
  }

  /** A method of its own, so that no variable keeps the server's state while the next server loads another. */
  async #closeServer(): Promise<void> {
    const before = this.#server;
    this.#server = undefined;
    await before
      ?.close()
      .catch((err: unknown) => this.#deps.logger.warn({ err }, "the server did not shut down cleanly"));
  }

  async #again(why: unknown): Promise<void> {
    const { clock, logger } = this.#deps;
    const { signal } = this.#closing;
    logger.warn({ err: why }, "restarting the server to determine the region's current log");
    await this.#closeServer();
    const start = async () => {
      await this.start(why instanceof LogGapError ? why : undefined);
      logger.info({}, "server restarted");
    };
    await retry(clock, signal, start, (err) => {
      logger.error({ err }, "the server cannot start; trying again");
      return RETRY_MS;
    });
  }
}
