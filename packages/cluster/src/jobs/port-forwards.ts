// Forwards local TCP ports to other addresses, such as those of tasks that this machine has no route to.
import { once } from "node:events";
import { type AddressInfo, createServer, type ListenOptions, type Server, type Socket } from "node:net";
import type { Duplex } from "node:stream";
import { pipeline } from "node:stream/promises";
import { joinAddress } from "@steppe/model/address";

type Connect = (host: string, port: number) => Promise<Duplex>;

export class PortForwards {
  readonly #connect: Connect;
  /** Keyed by destination address. */
  readonly #servers = new Map<string, Promise<Server>>();
  readonly #clients = new Set<Socket>();

  constructor(connect: Connect) {
    this.#connect = connect;
  }

  /** Forwards a local port, by default any free one, and resolves with it. Calls for one destination share the port. */
  async open(host: string, port: number, local: ListenOptions = { host: "127.0.0.1", port: 0 }): Promise<number> {
    const address = joinAddress(host, port);
    const server = this.#servers.get(address) ?? this.#listen(host, port, local);
    this.#servers.set(address, server);
    // A local port that is in use may be free at the next call.
    server.catch(() => this.#servers.delete(address));
    return ((await server).address() as AddressInfo).port;
  }

  async close(): Promise<void> {
    for (const it of await Promise.allSettled(this.#servers.values())) if (it.status === "fulfilled") it.value.close();
    for (const client of this.#clients) client.destroy();
  }

  async #listen(host: string, port: number, local: ListenOptions): Promise<Server> {
    const server = createServer({ allowHalfOpen: true, noDelay: true }, async (client) => {
      this.#clients.add(client);
      client.on("error", () => client.destroy()).on("close", () => this.#clients.delete(client));
      const upstream = await this.#connect(host, port).catch(() => undefined);
      if (upstream === undefined) client.resetAndDestroy();
      // A failure is reported to both sides only by closing their connections.
      else await pipeline(client, upstream, client).catch(() => upstream.destroy());
    });
    await once(server.unref().listen(local), "listening");
    return server;
  }
}
