import { LogGapError } from "@steppe/log";
import { type Clock, type Logger, RETRY_MS, retry, SteppeError } from "@steppe/model";
import { DigestMismatchError } from "@steppe/state";
import type { Server } from "./server.ts";

/** What a start of the server is given. */
export interface StartDeps {
  readonly signal: AbortSignal;
  /** Why the log that was followed before was left. */
  readonly lost: LogGapError | undefined;
  onFatal(error: Error): void;
}

export interface KeeperDeps {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The server cannot go on, nor would it help to start it again. */
  onFatal(error: Error): void;
}

/** So often within that time a server whose state differs from the leader's begins again. */
const MISMATCHES_MAX = 3;
const MISMATCH_WITHIN_MS = 600_000;

/**
 * The server of an agent, started again in this process when the log it followed is lost, or led it elsewhere than the
 * others: the new one settles which log to follow before it serves. In between there is none, and requests answer 503.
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
  async start(lost?: LogGapError): Promise<void> {
    const { clock, logger } = this.#deps;
    const { signal } = this.#closing;
    const start = () => {
      const onFatal = (error: Error) => this.#failed(error, started);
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

  /** See `Server.handOver`. */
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
    else this.#deps.onFatal(error);
  }

  /** A server can fail before its start has ended, as when its journal leads to another state, or after it was replaced. */
  async #replace(started: Promise<Server>, why: Error): Promise<void> {
    const server = await started.catch(() => undefined);
    await this.#restarting;
    if (server !== undefined && server === this.#server) await this.restart(why);
  }

  /**
   * A state that differs from the leader's at an equal index came from other entries, as when NATS came back with an
   * older log, or from a fault of this machine. What is on its disk is loaded and compared again; should that lead to
   * another state time after time, the process ends.
   */
  #mayBeOfAnotherLog(error: Error): boolean {
    if (!(error instanceof DigestMismatchError)) return false;
    const nowMs = this.#deps.clock.monotonicMs();
    this.#mismatchesMs = [...this.#mismatchesMs.filter((ms) => nowMs - ms < MISMATCH_WITHIN_MS), nowMs];
    return this.#mismatchesMs.length <= MISMATCHES_MAX;
  }

  async #again(why: unknown): Promise<void> {
    const { clock, logger } = this.#deps;
    const { signal } = this.#closing;
    logger.warn({ err: why }, "restarting the server to determine the region's current log");
    const before = this.#server;
    this.#server = undefined;
    await before?.close().catch((err: unknown) => logger.warn({ err }, "the server did not shut down cleanly"));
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
