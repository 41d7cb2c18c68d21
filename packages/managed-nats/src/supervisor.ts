// Keeps one nats-server running, and writes its configuration file.

import { once } from "node:events";
import { createServer } from "node:net";
import { join } from "node:path";
import { createMutex, pause, retry } from "@steppe/concurrency";
import { nodeOfServer, replaceFile } from "@steppe/log";
import type { Clock, Logger } from "@steppe/model";
import { createFiles } from "@steppe/runtime";
import { formatEndpoint } from "@steppe/server";
import { configFile, type NodeSettings, placeholderRoute, routeTo } from "./config-file.ts";
import { NatsProcess } from "./nats-process.ts";
import type { NodeStore } from "./store.ts";

const RESTART_MS = 1000;
/**
 * How long to wait for the port on which NATS nodes connect to each other (`ports.serf`). The nats-server of a
 * just-killed agent releases it within this time.
 */
const PORT_WAIT_MS = 10_000;
const PORT_LOOK_MS = 50;
/** A nats-server that panics this often in a row, each time within a minute of its start, has a store that it cannot replay. */
const CRASHES_MAX = 3;
const CRASH_WITHIN_MS = 60_000;
/**
 * A damaged sequence number can make nats-server mark billions of records as deleted. So a start on a damaged store is
 * limited to `DAMAGED_START_MS`, plus `START_SCRUBS` times the duration of a scrub (one pass over the store's
 * checksums).
 */
const DAMAGED_START_MS = 10_000;
const START_SCRUBS = 10;
/** Timeout for a normal start and for a reload. It doubles with each consecutive hang, in case it was too short. */
const HUNG_MS = 20_000;
const REMIND_MS = 5000;

export interface SupervisorDeps {
  readonly binary: string;
  readonly settings: NodeSettings;
  readonly store: NodeStore;
  /** The size with which a new cluster is bootstrapped. */
  readonly expected: number;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called before each start and reload. Writes the trusted certificates, and returns the other nodes' addresses. */
  prepare(): Promise<readonly string[]>;
}

export class Supervisor {
  readonly #deps: SupervisorDeps;
  readonly #closing: AbortController = new AbortController();
  #process: NatsProcess | undefined;
  #supervising: Promise<void> | undefined;
  /** Serializes starts and reloads, which write the same configuration file. */
  readonly #inOrder = createMutex();
  #placeholders = 0;
  /** Hangs since the last successful start of nats-server. */
  #hangs = 0;
  #clientPort = -1;
  #isReady = false;
  /** Set during a requested restart: the action to run while nats-server is stopped. */
  #whileStopped: (() => Promise<void>) | undefined;

  constructor(deps: SupervisorDeps) {
    this.#deps = deps;
  }

  /** The port that the first nats-server chose. Restarts reuse it, so that clients can reconnect. */
  get clientPort(): number {
    return this.#clientPort;
  }

  /** False while nats-server is starting, which can take long with a large store. */
  get isReady(): boolean {
    return this.#isReady;
  }

  /** This node's `server_name` in NATS. */
  get nodeName(): string {
    return nodeOfServer(this.#deps.settings.name, this.#deps.store.identity.suffix);
  }

  /** Rejects only on errors that a retry would not fix, such as a port that is in use. */
  async start(): Promise<void> {
    const spawn = () => this.#spawn();
    await retry(this.#deps.clock, this.#closing.signal, spawn, (err) => {
      if (!this.#process?.wasKilled) throw err;
      return this.#tryAgain(err);
    });
    this.#supervising = this.#supervise(this.#closing.signal);
  }

  reload(): Promise<void> {
    return this.#inOrder(() => this.#applyRoutes());
  }

  /** Resolves once nats-server has stopped. The supervisor then runs `whileStopped` and starts it again. */
  async restart(whileStopped: () => Promise<void> = async () => undefined): Promise<void> {
    this.#isReady = false;
    this.#whileStopped = whileStopped;
    await this.#process?.stop();
  }

  /** Kills nats-server, which the supervisor then restarts. */
  kill(): void {
    this.#process?.kill();
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#process?.stop();
    await this.#supervising;
    // A restart that was in progress may have spawned a new process.
    await this.#process?.stop();
  }

  async #supervise(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#deps;
    const again = async () => {
      await this.#process?.stop();
      await this.#spawn();
    };
    let crashes = 0;
    while (!signal.aborted) {
      const startedMs = clock.monotonicMs();
      const how = await this.#process?.ended;
      this.#isReady = false;
      if (signal.aborted) return;
      if (this.#whileStopped === undefined) logger.error({ how }, "nats-server exited; restarting it");
      const failure = this.#process?.storeFailure;
      crashes = failure !== undefined && clock.monotonicMs() - startedMs < CRASH_WITHIN_MS ? crashes + 1 : 0;
      if (failure !== undefined && crashes % CRASHES_MAX === 0 && crashes > 0 && this.#deps.settings.hasJournal) {
        this.#whileStopped = () => this.#discardStore(failure);
      }
      await pause(clock, Math.max(0, startedMs + RESTART_MS - clock.monotonicMs()), signal);
      await retry(clock, signal, again, (err) => this.#tryAgain(err));
    }
  }

  #tryAgain(err: unknown): number {
    this.#deps.logger.error({ err }, "nats-server cannot start; trying again");
    return RESTART_MS;
  }

  #spawn(): Promise<void> {
    const { settings, store, clock, logger } = this.#deps;
    return this.#inOrder(async () => {
      await this.#untilPortIsFree();
      await this.#untilDiskHasRoom();
      const shutDown = this.#process?.hasShutDown ? this.nodeName : undefined;
      await store.replica.measure(store.path, store.identity.generation, shutDown);
      await this.#whileStopped?.();
      this.#whileStopped = undefined;
      await store.rewriteNewestBlocks();
      // A node that was killed between a write and its sync would, after this start, confirm the written entry without
      // ever syncing it.
      await store.sync().catch((err: unknown) => logger.warn({ err }, "cannot sync the NATS store"));
      const scrubbingMs = clock.monotonicMs();
      // Verify the store's checksums before the start, because nats-server would silently truncate a damaged block.
      await store.scrub();
      await this.#launch(START_SCRUBS * (clock.monotonicMs() - scrubbingMs)).catch(async (error: unknown) => {
        const failure = this.#process?.storeFailure;
        if (failure === undefined || !(await store.hasRoom())) throw error;
        await this.#discardStore(failure);
        await this.#launch(0);
      });
      await this.#applyRoutes();
      this.#isReady = true;
      this.#hangs = 0;
      logger.info({ natsPid: this.#process?.pid, gossip: formatEndpoint(settings.listen) }, "nats-server started");
    });
  }

  /** `storeMs` is added to the start timeout, to give nats-server time to read its store. */
  async #launch(storeMs: number): Promise<void> {
    const { binary, store, expected, logger, prepare } = this.#deps;
    this.#process = undefined;
    // A new NATS cluster takes its size from the number of routes, so placeholder routes pad the list to `expected`.
    // The other nodes' known addresses are included because this node needs them for its first election campaign.
    const routes = (await prepare()).slice(0, expected - 1);
    this.#process = new NatsProcess(binary, await this.#write(expected - routes.length, routes), logger);
    if (store.damage !== undefined) this.#process.limitStart(DAMAGED_START_MS + storeMs);
    this.#clientPort = await this.#waitFor(this.#process.ready, "start", HUNG_MS + storeMs);
  }

  /** Awaits `step`, and kills nats-server on timeout. Counts ticks, not elapsed time, as the machine may be paused. */
  async #waitFor<T>(step: Promise<T>, verb: string, limitMs: number): Promise<T> {
    const { clock, logger } = this.#deps;
    const done = new AbortController();
    const watch = async () => {
      for (let waitedMs = REMIND_MS; await pause(clock, REMIND_MS, done.signal); waitedMs += REMIND_MS) {
        logger.warn({ seconds: waitedMs / 1000 }, `waiting for nats-server to ${verb}`);
        if (waitedMs < limitMs * 2 ** this.#hangs) continue;
        logger.error({}, `nats-server does not ${verb}; killing it`);
        this.#hangs++;
        return this.kill();
      }
    };
    void watch();
    return await step.finally(() => done.abort());
  }

  /**
   * Empties the NATS store, but only if this server keeps a journal. A node that cannot start cannot check that its
   * peers still have the log, so the store might otherwise be the last copy.
   */
  async #discardStore(failure: string): Promise<void> {
    const { settings, store, logger } = this.#deps;
    if (!settings.hasJournal) {
      const remedy = `If the other servers are healthy, delete ${store.path}; this one will then copy the log from them`;
      throw new Error(`nats-server cannot use its store (${failure}). ${remedy}`);
    }
    logger.error({ failure }, "nats-server cannot use its store; starting it with an empty one");
    await store.reset();
  }

  async #untilDiskHasRoom(): Promise<void> {
    const { settings, store, clock, logger } = this.#deps;
    if (await store.hasRoom()) return;
    logger.error({ folder: settings.storeDir }, "the disk is full; nats-server starts when there is room");
    await store.dropPrevious();
    while (!(await store.hasRoom())) await clock.after(RESTART_MS, this.#closing.signal);
  }

  async #applyRoutes(): Promise<void> {
    await this.#write(1, await this.#deps.prepare());
    if (this.#process !== undefined) await this.#waitFor(this.#process.reload(), "reload", HUNG_MS);
  }

  /** Writes the configuration file, and resolves with its path. */
  async #write(placeholders: number, addresses: readonly string[]): Promise<string> {
    const { settings, store } = this.#deps;
    const routes = [
      ...Array.from({ length: placeholders }, () => placeholderRoute(this.#placeholders++, settings.credential)),
      ...addresses.map((address) => routeTo(address, settings.credential)),
    ];
    const path = join(settings.storeDir, "nats-server.conf");
    await replaceFile(createFiles(), path, Buffer.from(configFile(settings, store.identity, this.#clientPort, routes)));
    return path;
  }

  /**
   * Waits for any earlier nats-server to exit. NATS opens its store before its ports, so two processes would otherwise
   * use the same files.
   */
  async #untilPortIsFree(): Promise<void> {
    const { settings, clock } = this.#deps;
    const deadlineMs = clock.monotonicMs() + PORT_WAIT_MS;
    for (;;) {
      try {
        const listener = createServer((socket) => socket.destroy());
        await once(listener.listen(settings.listen.port, settings.listen.host), "listening");
        await once(listener.close(), "close");
        return;
      } catch (cause) {
        const { code } = cause as NodeJS.ErrnoException;
        if (code !== "EADDRINUSE" || clock.monotonicMs() > deadlineMs) {
          throw new Error(`cannot listen on ${formatEndpoint(settings.listen)} (ports.serf): ${code}`, { cause });
        }
        await clock.after(PORT_LOOK_MS, this.#closing.signal);
      }
    }
  }
}
