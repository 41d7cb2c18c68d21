// An allocation's ports belong to its node's address. The engine cannot publish them there when the node is itself a
// container, so the agent relays them. That is how tasks reach each other.
import type { Socket } from "node:dgram";
import { connect, createServer, type Server } from "node:net";
import { pipeline } from "node:stream";
import { type Logger, type MovedPorts, parseMovedPorts } from "@steppe/model";
import * as v from "valibot";
import * as is from "../../shape.ts";
import type { Endpoint } from "../driver.ts";
import type { Engine } from "./engine.ts";
import { MOVED_PORTS_LABEL, nodePortOf } from "./moved-ports.ts";
import { relayUdp } from "./udp-relay.ts";

interface Relay {
  readonly container: string;
  readonly target: Endpoint;
  readonly tcp: Server;
  readonly udp: Socket;
}

const INSPECTED = is.object({
  Config: is.object({ Labels: v.nullish(is.map(v.string())) }),
  HostConfig: is.object({ PortBindings: v.nullish(is.map(v.array(is.object({ HostPort: is.name })))) }),
  NetworkSettings: is.object({ Networks: v.nullish(is.map(is.object({ IPAddress: is.name }))) }),
});

export class PortRelays {
  readonly #engine: Engine;
  readonly #logger: Logger;
  /** Keyed by the port on the node's address. */
  readonly #relays = new Map<number, Relay>();
  /**
   * Maps node ports to the Docker host's ports, where they differ. An entry outlives its container, because a group's
   * service stays registered while its task restarts.
   */
  readonly #moved = new Map<number, number>();
  /** Called whenever `moved` changes. */
  onMoved: () => void = () => {};

  constructor(engine: Engine, logger: Logger) {
    this.#engine = engine;
    this.#logger = logger;
  }

  get moved(): MovedPorts {
    return this.#moved;
  }

  targetOf(port: number): Endpoint | undefined {
    return this.#relays.get(port)?.target;
  }

  /** Relays a running container's published ports. Never rejects: the task's health checks reveal a failure. */
  async open(container: string): Promise<void> {
    try {
      const { Config, HostConfig, NetworkSettings } = is.checked(
        INSPECTED,
        await this.#engine.get(`/containers/${container}/json`),
      );
      const moved = parseMovedPorts(Config.Labels?.[MOVED_PORTS_LABEL]);
      const host = Object.values(NetworkSettings.Networks ?? {})[0]?.IPAddress;
      if (!host) return;
      for (const [inside, bindings] of Object.entries(HostConfig.PortBindings ?? {})) {
        // Each port is published for both TCP and UDP, and `#listen` relays both.
        if (!inside.endsWith("/tcp")) continue;
        const target = { host, port: Number.parseInt(inside, 10) };
        for (const { HostPort } of bindings) {
          const port = nodePortOf(Number(HostPort), moved);
          this.#listen(port, container, target);
          this.#noteMove(port, moved.get(port));
        }
      }
    } catch (error) {
      this.#logger.warn({ err: error, container }, "cannot relay the container's ports");
    }
  }

  close(container: string): void {
    for (const [port, relay] of this.#relays) if (relay.container === container) this.#release(port);
  }

  #listen(port: number, container: string, target: Endpoint): void {
    this.#release(port);
    const [tcp, udp] = [relayTcp(port, target), relayUdp({ host: "0.0.0.0", port }, target)];
    const warn = (error: Error) => this.#logger.warn({ err: error, container, port }, "cannot relay the port");
    this.#relays.set(port, { container, target, tcp: tcp.on("error", warn), udp: udp.on("error", warn) });
  }

  #release(port: number): void {
    const relay = this.#relays.get(port);
    relay?.tcp.close();
    relay?.udp.close();
    this.#relays.delete(port);
  }

  #noteMove(port: number, hostPort: number | undefined): void {
    if (this.#moved.get(port) === hostPort) return;
    if (hostPort === undefined) this.#moved.delete(port);
    else this.#moved.set(port, hostPort);
    this.onMoved();
  }
}

function relayTcp(port: number, target: Endpoint): Server {
  const options = { allowHalfOpen: true, noDelay: true };
  const server = createServer(options, (client) => {
    // A failure on either side closes both.
    pipeline(client.unref(), connect({ ...target, ...options }).unref(), client, () => {});
  });
  return server.listen(port).unref();
}
