// All connections between the parts of a cluster go through here, so that a link can be cut or made slow without root.
import { createServer, Socket } from "node:net";
import { reservePort } from "../host/ports.ts";
import { Flow } from "./flow.ts";
import { ProxyListener } from "./listener.ts";
import { type Links, qualityOf, type Rule } from "./rules.ts";

export type { ProxyListener, Target } from "./listener.ts";

export interface ProxyOptions {
  /** The part that has this IP address. Asked again and again, so it may become known after it has connected. */
  readonly callerAt?: (address: string) => string | undefined;
}

interface Connection {
  readonly sockets: readonly Socket[];
  readonly flows: readonly Flow[];
}

export class LinkProxy implements Links {
  readonly #host: string;
  readonly #options: ProxyOptions;
  readonly #onClose: (() => void)[] = [];
  readonly #sockets = new Set<Socket>();
  readonly #connections = new Set<Connection>();
  #rules: readonly Rule[] = [];
  #isClosed = false;

  /** `host`: address of this machine that all parts reach. */
  constructor(host: string, options: ProxyOptions = {}) {
    this.#host = host;
    this.#options = options;
  }

  setRules(rules: readonly Rule[]): void {
    this.#rules = rules;
    for (const { sockets, flows } of this.#connections) {
      const mustReset = flows.some((flow) => flow.hasGap) && !flows.some((flow) => flow.isCut);
      if (mustReset) for (const socket of sockets) socket.destroy();
    }
  }

  /** Opens a door to `part`, on a free port unless one is given. */
  async open(part: string, port = 0): Promise<ProxyListener> {
    const accept = async (socket: Socket): Promise<void> => {
      const { remoteAddress = "" } = socket;
      const caller = await door.readCaller?.(socket);
      await this.join(socket, door, () => caller ?? this.#options.callerAt?.(remoteAddress) ?? "");
    };
    const door = new ProxyListener(part, this.#host, await this.listen(port, accept));
    return door;
  }

  close(): void {
    this.#isClosed = true;
    for (const close of this.#onClose.splice(0)) close();
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Listens until the network is closed, and returns the port. A socket for which `accept` rejects is closed. */
  protected async listen(port: number, accept: (socket: Socket) => Promise<void>): Promise<number> {
    const server = createServer({ pauseOnConnect: true, noDelay: true }, (socket) => {
      accept(this.#track(socket)).catch(() => socket.destroy());
    });
    const reserved = await reservePort(server, this.#host, port);
    this.#onClose.push(() => server.close(), reserved.release);
    if (!this.#isClosed) return reserved.port;
    this.close();
    throw new Error("the cluster is closed");
  }

  /** Connects `near` to the part behind `door`. An empty `caller` is an outsider, whom only `*` matches. */
  protected async join(near: Socket, door: ProxyListener, caller: () => string): Promise<void> {
    const target = await door.target;
    if (near.destroyed) return;
    const far = this.#track(new Socket().setNoDelay());
    const inbound = new Flow(near, far, () => qualityOf(this.#rules, caller(), door.part));
    const outbound = new Flow(far, near, () => qualityOf(this.#rules, door.part, caller()));
    const connection = { sockets: [near, far], flows: [inbound, outbound] };
    this.#connections.add(connection);
    for (const socket of connection.sockets) {
      socket.on("close", () => near.destroyed && far.destroyed && this.#connections.delete(connection));
    }
    // The part never hears of a connection that begins across a cut, and the caller hears no refusal.
    outbound.hasGap = inbound.isCut;
    if (target === undefined || inbound.isCut) far.destroy();
    else far.connect(target.port, target.host);
  }

  #track(socket: Socket): Socket {
    this.#sockets.add(socket);
    return socket.on("error", () => socket.destroy()).on("close", () => this.#sockets.delete(socket));
  }
}
