// Chooses where the region's log is stored, for a server with `bootstrap_expect` above 1 and no `nats` block. Normally
// the log is in the server's own nats-server. A server that has run alone keeps its embedded log, an SQLite file, until
// other servers join (`server/src/replica/grow.ts`).

import { serverFolder } from "@steppe/log";
import { type ManagedNats, type ManagedNatsDeps, startManagedNats } from "@steppe/managed-nats";
import { createFiles } from "@steppe/runtime";
import { hasEmbeddedLog, keepsJournal } from "@steppe/server";
import { type DecodedSnapshot, leaveEmbeddedLog, untilNewServersWait } from "@steppe/server/grow";
import type { State } from "@steppe/state";
import type { AgentConfig } from "./config/index.ts";
import type { JoinedAgent } from "./joined/joined-agent.ts";

export interface ReplicationDeps extends ManagedNatsDeps {
  readonly config: AgentConfig;
  readonly joined: JoinedAgent | undefined;
}

export interface GrowingServer {
  /** Undefined while the server restarts. */
  state(): State | undefined;
  /** Stops the server, calls `prepare`, and starts the server again. */
  restart(why: string): Promise<void>;
}

export class Replication {
  readonly #deps: ReplicationDeps;
  readonly #closing: AbortController = new AbortController();
  #nats: ManagedNats | undefined;
  #stage: "alone" | "moving" | "replicated" = "replicated";
  #growing: Promise<void> | undefined;
  /** The state on its way from the stopped server to the snapshot, and from there to the next server. */
  #served: State | undefined;
  #moved: DecodedSnapshot | undefined;

  constructor(deps: ReplicationDeps) {
    this.#deps = { ...deps, roster: deps.joined?.region };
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
   * for NATS: earlier releases ran the same configuration without NATS. A region that is made by joining begins with such
   * a log, so that it serves while its other servers join.
   */
  async start(): Promise<void> {
    const { config, joined } = this.#deps;
    const isFirst = joined?.isFirstServer && !(await createFiles().list(serverFolder(config.dataDir))).includes("nats");
    if (isFirst || (await this.#hasEmbeddedLog())) this.#stage = "alone";
    else this.#nats = await startManagedNats(this.#deps);
  }

  /** Starts moving an embedded log to NATS, once enough new servers have joined. Call it once the server runs. */
  grow(server: GrowingServer): void {
    this.#deps.joined?.machine.update({ CreatesLog: false });
    if (this.#stage !== "alone") return;
    this.#growing = this.#grow(server).catch((err: unknown) => {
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
    const takeState = () => {
      const state = this.#served;
      this.#served = undefined;
      return state;
    };
    try {
      this.#moved = await leaveEmbeddedLog({ config, clock, logger }, takeState);
    } catch (err) {
      this.#served = undefined;
      logger.error({ err }, "cannot move the embedded log to NATS; restart this server to try again");
    }
    this.#stage = (await this.#hasEmbeddedLog()) ? "alone" : "replicated";
    return this.config;
  }

  /** Hands over the state that `prepare` has moved, once. */
  takeMoved(): DecodedSnapshot | undefined {
    const moved = this.#moved;
    this.#moved = undefined;
    return moved;
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#growing;
    await this.#nats?.close();
  }

  async #grow(server: GrowingServer): Promise<void> {
    const { config, managed, joined, clock, logger } = this.#deps;
    const { signal } = this.#closing;
    await joined?.untilNotAlone(signal);
    if (signal.aborted) return;
    if (!keepsJournal(config.server))
      throw new Error('moving the embedded log to NATS requires a journal: remove server.durability = "log"');
    const others = managed.expected - 1;
    logger.warn(
      {},
      `this server has an embedded log, so it runs alone until ${others} servers with empty data directories have joined it`,
    );
    this.#nats = await startManagedNats({ ...this.#deps, signal });
    await untilNewServersWait({ config, clock, logger }, this.#nats.config, signal);
    if (signal.aborted) return;
    this.#stage = "moving";
    this.#served = server.state();
    await server.restart("new servers have joined");
  }

  #hasEmbeddedLog(): Promise<boolean> {
    return hasEmbeddedLog(createFiles(), serverFolder(this.#deps.config.dataDir));
  }
}
