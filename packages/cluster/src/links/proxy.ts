// All connections between a cluster's processes go through this proxy, so that faults of links do not need root.
import { createServer, Socket } from "node:net";
import { isFromOwner, ownerOf } from "@steppe/runtime/owner";
import { reservePort } from "../host/ports.ts";
import { Flow } from "./flow.ts";
import { ProxyListener } from "./listener.ts";
import { type Links, qualityOf, type Rule } from "./rules.ts";

export type { ProxyListener, Target } from "./listener.ts";

interface Connection {
  readonly sockets: readonly Socket[];
  readonly flows: readonly Flow[];
}

export class LinkProxy implements Links {
  readonly #host: string;
  readonly #callerAt: (address: string) => string | undefined;
  readonly #onClose: (() => void)[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #connections = new Set<Connection>();
  #rules: readonly Rule[] = [];
  #isClosed = false;

  /**
   * All processes must be able to reach `host`. `callerAt` maps an IP address to a process ID, and runs for every
   * chunk.
   */
  constructor(host: string, callerAt: (address: string) => string | undefined = () => undefined) {
    this.#host = host;
    this.#callerAt = callerAt;
  }

  setRules(rules: readonly Rule[]): undefined {
    this.#rules = rules;
    for (const { sockets, flows } of this.#connections) {
      const mustReset = flows.some((flow) => flow.hasGap) && !flows.some((flow) => flow.isCut);
      if (mustReset) for (const socket of sockets) socket.destroy();
    }
  }

  /** Opens a proxy listener to `owner`, on a free port unless one is given. */
  async open(owner: string, port = 0): Promise<ProxyListener> {
    const accept = async (socket: Socket): Promise<void> => {
      const { remoteAddress = "" } = socket;
      const caller = await listener.readCaller?.(socket);
      await this.join(socket, listener, () => caller ?? this.#callerAt(remoteAddress) ?? "");
    };
    const listener = new ProxyListener(owner, this.#host, await this.listen(port, accept));
    return listener;
  }

  close(): void {
    this.#isClosed = true;
    for (const close of this.#onClose.splice(0)) close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Listens until the proxy is closed, and returns the port. Closes other users' sockets, and those that `accept` rejects. */
  protected async listen(port: number, accept: (socket: Socket) => Promise<void>): Promise<number> {
    const server = createServer({ pauseOnConnect: true, noDelay: true }, (socket) => {
      isFromOwner(this.#track(socket), ownerOf())
        .then((isAdmitted) => (isAdmitted ? accept(socket) : void socket.destroy()))
        .catch(() => socket.destroy());
    });
    const reserved = await reservePort(server, this.#host, port);
    this.#onClose.push(() => server.close(), reserved.release);
    if (!this.#isClosed) return reserved.port;
    this.close();
    throw new Error("the cluster is closed");
  }

  /** Connects `client` to the process behind `listener`. `caller` returns "" for a client outside the cluster. */
  protected async join(client: Socket, listener: ProxyListener, caller: () => string): Promise<void> {
    const target = await listener.target;
    if (client.destroyed) return;
    const upstream = this.#track(new Socket().setNoDelay());
    const inbound = new Flow(client, upstream, () => qualityOf(this.#rules, caller(), listener.owner));
    const outbound = new Flow(upstream, client, () => qualityOf(this.#rules, listener.owner, caller()));
    const connection = { sockets: [client, upstream], flows: [inbound, outbound] };
    this.#connections.add(connection);
    for (const socket of connection.sockets) {
      socket.on("close", () => client.destroyed && upstream.destroyed && this.#connections.delete(connection));
    }
    // A connection that begins during a partition never reaches the process, and the caller sees no reset.
    outbound.hasGap = inbound.isCut;
    if (target === undefined || inbound.isCut) upstream.destroy();
    else upstream.connect(target.port, target.host);
  }

  #track(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.on("error", () => socket.destroy()).on("close", () => this.#sockets.delete(socket));
  }
}
