// The routes of a NATS cluster, through proxies that can delay or drop each direction.
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import type { NatsRoutes } from "@steppe/log/internal";

/** The traffic from one NATS node to another. */
export class Link {
  #held: { readonly socket: Socket; readonly chunk: Buffer }[] | undefined;
  #isCut = false;

  /** What is waiting for `release`. */
  get held(): string {
    return Buffer.concat(this.#held?.map(({ chunk }) => chunk) ?? []).toString("latin1");
  }

  /** Delays what is sent from now on, until `release`. */
  hold(): void {
    this.#held ??= [];
  }

  /** Drops what is sent from now on. What is held stays. */
  cut(): void {
    this.#isCut = true;
  }

  release(): void {
    for (const { socket, chunk } of this.#held ?? []) socket.write(chunk);
    this.#held = undefined;
  }

  carry(from: Socket, to: Socket): void {
    from.on("data", (chunk: Buffer) => {
      if (this.#isCut) return;
      if (this.#held === undefined) to.write(chunk);
      else this.#held.push({ socket: to, chunk });
    });
    from.on("error", () => undefined).on("close", () => this.#isCut || to.destroy());
  }
}

export class NatsLinks implements Disposable {
  readonly #links: Map<string, Link> = new Map();
  readonly #servers: Server[] = [];
  readonly #sockets: Socket[] = [];

  /** Nodes count from 0. */
  link(from: number, to: number): Link {
    const link = this.#links.get(`${from} ${to}`) ?? new Link();
    this.#links.set(`${from} ${to}`, link);
    return link;
  }

  /** For `startNatsCluster`. */
  async routes(): Promise<NatsRoutes> {
    return {
      advertised: await this.#listen((socket) => socket.destroy()),
      between: (from, to, port) =>
        this.#listen((caller) => {
          const called = connect({ port, host: "127.0.0.1", noDelay: true });
          this.#sockets.push(caller, called);
          this.link(from, to).carry(caller, called);
          this.link(to, from).carry(called, caller);
        }),
    };
  }

  [Symbol.dispose](): void {
    for (const server of this.#servers) server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async #listen(take: (socket: Socket) => void): Promise<string> {
    const server = createServer({ noDelay: true }, take);
    this.#servers.push(server);
    await once(server.listen(0, "127.0.0.1"), "listening");
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }
}
