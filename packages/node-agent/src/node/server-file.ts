// Keeps the servers that the node has learned across restarts, so that it outlives all of its configured servers.
import { join } from "node:path";
import type { Logger } from "@steppe/model";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { readIfThere } from "../read-if-there.ts";
import type { ServerMemory } from "../server-pool.ts";

export class ServerFile implements ServerMemory {
  readonly #file: string;
  readonly #configured: readonly string[];
  readonly #logger: Logger;
  #learned: readonly string[];

  constructor(stateDir: string, configured: readonly string[], logger: Logger) {
    this.#file = join(stateDir, "servers.json");
    this.#configured = [...new Set(configured)].sort();
    this.#logger = logger;
    this.#learned = this.#read();
  }

  get learned(): readonly string[] {
    return this.#learned;
  }

  /** A response lists only live servers. So a list that merely shrinks is not stored: the others may come back first. */
  store(learned: readonly string[]): void {
    if (learned.every((address) => this.#learned.includes(address))) return;
    try {
      writeAtomic(this.#file, JSON.stringify({ configured: this.#configured, learned }), { sync: true });
      this.#learned = learned;
    } catch (err) {
      this.#logger.warn({ err }, "cannot store the servers' addresses; trying again at the next heartbeat");
    }
  }

  #read(): readonly string[] {
    try {
      const text = readIfThere(this.#file);
      if (text === undefined) return [];
      const { configured, learned } = JSON.parse(text) as { configured: unknown; learned: unknown };
      if (!Array.isArray(learned) || !learned.every(isAddress)) throw new Error("it has no list of addresses");
      // An operator who changes the list may mean another cluster.
      return JSON.stringify(configured) === JSON.stringify(this.#configured) ? learned : [];
    } catch (err) {
      this.#logger.warn({ err, file: this.#file }, "cannot read the stored servers; using only client.servers");
      return [];
    }
  }
}

function isAddress(value: unknown): value is string {
  return typeof value === "string" && /^\S+:\d+$/.test(value);
}
