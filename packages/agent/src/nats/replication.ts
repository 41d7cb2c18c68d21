// Chooses where the region's log is stored, for a server with `bootstrap_expect` above 1 and no `nats` block. Normally
// the log is in the server's own nats-server. A server that has run alone keeps its embedded log, an SQLite file, until
// other servers join (`server/src/replica/grow.ts`).
import { createFiles } from "@steppe/runtime";
import { hasEmbeddedLog, keepsJournal, serverFolder } from "@steppe/server";
import { leaveEmbeddedLog, untilNewServersWait } from "@steppe/server/grow";
import type { AgentConfig } from "../config/index.ts";
import { type ManagedNats, type ManagedNatsDeps, startManagedNats } from "./managed-nats.ts";

export class Replication {
  readonly #deps: ManagedNatsDeps;
  readonly #closing: AbortController = new AbortController();
  #nats: ManagedNats | undefined;
  #stage: "alone" | "moving" | "replicated" = "replicated";
  #growing: Promise<void> | undefined;

  constructor(deps: ManagedNatsDeps) {
    this.#deps = deps;
  }

  get nats(): ManagedNats | undefined {
    return this.#nats;
  }

  /** The effective configuration, which points at the managed NATS node once the log is replicated. */
  get config(): AgentConfig {
    const { config, managed } = this.#deps;
    if (this.#stage !== "replicated") return config;
    return { ...config, server: { ...config.server, join: managed.rpcJoin }, nats: this.#nats?.config };
  }

  /**
   * Starts this server's nats-server, unless the server still has an embedded (SQLite) log. Such a server must not wait
   * for NATS: earlier releases ran the same configuration without NATS.
   */
  async start(): Promise<void> {
    if (await this.#hasEmbeddedLog()) this.#stage = "alone";
    else this.#nats = await startManagedNats(this.#deps);
  }

  /**
   * Starts moving an embedded log to NATS. Call it once the server runs. When enough new servers have joined, it calls
   * `restart`, which must stop the server, call `prepare`, and start the server again.
   */
  grow(restart: (why: string) => Promise<void>): void {
    if (this.#stage !== "alone") return;
    this.#growing = this.#grow(restart).catch((err: unknown) => {
      this.#deps.logger.warn(
        { err },
        "cannot move to a replicated log; this server continues alone on its embedded log",
      );
    });
  }

  /** Call before each start of the server. Completes a pending move to NATS, and returns the configuration to use. */
  async prepare(): Promise<AgentConfig> {
    if (this.#stage !== "moving") return this.config;
    const { config, clock, logger } = this.#deps;
    await leaveEmbeddedLog({ config, clock, logger }).catch((err: unknown) => {
      logger.error({ err }, "cannot move the embedded log to NATS; restart this server to try again");
    });
    this.#stage = (await this.#hasEmbeddedLog()) ? "alone" : "replicated";
    return this.config;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#growing;
    await this.#nats?.close();
  }

  async #grow(restart: (why: string) => Promise<void>): Promise<void> {
    const { config, managed, clock, logger, isServing } = this.#deps;
    const { signal } = this.#closing;
    if (!keepsJournal(config.server))
      throw new Error('moving the embedded log to NATS requires a journal: remove server.durability = "log"');
    const others = managed.expected - 1;
    logger.warn(
      {},
      `this server has an embedded log, so it runs alone until ${others} servers with empty data directories have joined it`,
    );
    this.#nats = await startManagedNats({ config, managed, clock, logger, isServing, signal });
    await untilNewServersWait({ config, clock, logger }, this.#nats.config, signal);
    if (signal.aborted) return;
    this.#stage = "moving";
    await restart("new servers have joined");
  }

  #hasEmbeddedLog(): Promise<boolean> {
    return hasEmbeddedLog(createFiles(), serverFolder(this.#deps.config.dataDir));
  }
}
