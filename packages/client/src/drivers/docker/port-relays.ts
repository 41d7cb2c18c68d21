// An allocation's ports belong to its node's address. The engine cannot publish them there when the node is itself a
// container, so the agent relays them (TCP only). That is how tasks reach each other.
import { connect, createServer, type Server } from "node:net";
import { pipeline } from "node:stream";
import type { Logger } from "@steppe/model";
import * as is from "../../shape.ts";
import type { Endpoint } from "../driver.ts";
import type { Engine } from "./engine.ts";

interface Relay {
  readonly container: string;
  readonly target: Endpoint;
  readonly server: Server;
}

const INSPECTED = is.object({
  HostConfig: is.object({ PortBindings: is.optional(is.map(is.array(is.object({ HostPort: is.name })))) }),
  NetworkSettings: is.object({ Networks: is.optional(is.map(is.object({ IPAddress: is.name }))) }),
});

export class PortRelays {
  readonly #engine: Engine;
  readonly #logger: Logger;
  /** By the node's port. */
  readonly #relays = new Map<number, Relay>();

  constructor(engine: Engine, logger: Logger) {
    this.#engine = engine;
    this.#logger = logger;
  }

  targetOf(port: number): Endpoint | undefined {
    return this.#relays.get(port)?.target;
  }

  /** Relays the ports that a running container publishes. Never rejects: the task runs, and its checks will tell. */
  async open(container: string): Promise<void> {
    try {
      const { HostConfig, NetworkSettings } = INSPECTED(await this.#engine.get(`/containers/${container}/json`));
      const host = Object.values(NetworkSettings.Networks ?? {})[0]?.IPAddress;
      if (!host) return;
      for (const [inside, bindings] of Object.entries(HostConfig.PortBindings ?? {})) {
        if (!inside.endsWith("/tcp")) continue;
        const target = { host, port: Number.parseInt(inside, 10) };
        for (const { HostPort } of bindings) this.#listen(Number(HostPort), container, target);
      }
    } catch (error) {
      this.#logger.warn({ err: error, container }, "cannot relay the container's ports");
    }
  }

  close(container: string): void {
    for (const [port, relay] of this.#relays) {
      if (relay.container !== container) continue;
      relay.server.close();
      this.#relays.delete(port);
    }
  }

  #listen(port: number, container: string, target: Endpoint): void {
    this.#relays.get(port)?.server.close();
    const options = { allowHalfOpen: true, noDelay: true };
    const server = createServer(options, (client) => {
      // A failure on either side closes both.
      pipeline(client.unref(), connect({ ...target, ...options }).unref(), client, () => {});
    });
    server.on("error", (error) => this.#logger.warn({ err: error, container, port }, "cannot relay the port"));
    this.#relays.set(port, { container, target, server: server.listen(port).unref() });
  }
}
