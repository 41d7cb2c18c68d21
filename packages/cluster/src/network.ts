// All connections between the parts of a cluster go through here, so that a link can be cut or made slow without root.
//
// Each part that others connect to has a door: a port of this machine that is known before the part runs, and stays while
// it is started again on another one.
import { type AddressInfo, createConnection, createServer, type Server, type Socket } from "node:net";

/** What happens to bytes on their way. */
export interface LinkQuality {
  /** Added to each piece, milliseconds. */
  readonly latencyMs: number;
  /**
   * Share of pieces, 0 to 1, that come `STALL_MS` late with all behind them: what a lost packet does to a TCP
   * connection, whose bytes are sent again and stay in order.
   */
  readonly loss: number;
  /** Bytes a second. */
  readonly rate: number;
}

/** About bytes from some parts to others. A name is a part's, `eu/server-1`, a region's, `eu`, or `*`: all but the other side. */
export interface Rule {
  readonly from: string;
  readonly to: string;
  /** "cut": they go nowhere, and nobody is told. */
  readonly quality: LinkQuality | "cut";
}

const GOOD: LinkQuality = { latencyMs: 0, loss: 0, rate: Number.POSITIVE_INFINITY };
/** Bytes under way; who sends more has to wait. */
const QUEUE_MAX = 1024 * 1024;
/** TCP's shortest retransmission time-out on Linux. */
const STALL_MS = 200;

/** Long enough for those who connect at the same time to be looked up together. */
const LOOK_UP_MS = 10;

/** A connection as who made it sees it. */
export interface Ends {
  /** Its own address. */
  readonly host: string;
  readonly from: number;
  readonly to: number;
}

/** Tells which part made each of these connections; of those that are missing, none of the cluster's. */
export type CallersOf = (connections: readonly Ends[]) => Map<Ends, string>;

interface Connection extends Ends {
  /** Part that it leads to. */
  readonly part: string;
  /** Part that made it; undefined: not looked up yet, empty: none of the cluster's. */
  caller: string | undefined;
  readonly sockets: readonly [near: Socket, far: Socket];
  /** It lost bytes, which TCP would notice at the latest when the link is whole again. */
  holed: boolean;
}

function concerns(rule: Rule, from: string, to: string): boolean {
  const sends = rule.from === "*" ? !isIn(rule.to, from) : isIn(rule.from, from);
  return sends && (rule.to === "*" ? !isIn(rule.from, to) : isIn(rule.to, to));
}

function isIn(name: string, part: string): boolean {
  return part === name || part.startsWith(`${name}/`);
}

export interface Target {
  readonly host: string;
  readonly port: number;
}

export class Door {
  /** `host:port`. */
  readonly address: string;
  readonly #server: Server;
  /** Connections that came before the part listened. */
  #waiting: ((target: Target | undefined) => void)[] = [];
  #target: Target | "awaited" | undefined;

  constructor(server: Server) {
    this.#server = server;
    const { address, port } = server.address() as AddressInfo;
    this.address = `${address}:${port}`;
  }

  /** Where the part listens now; undefined: nowhere, and who connects is refused. */
  leadTo(target: Target | undefined): void {
    this.#target = target;
    for (const go of this.#waiting.splice(0)) go(target);
  }

  /** Holds who connects until the part listens: it is being started. */
  hold(): void {
    this.#target = "awaited";
  }

  /** Undefined: the part does not run. */
  get target(): Promise<Target | undefined> {
    if (this.#target !== "awaited") return Promise.resolve(this.#target);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Where the part listens, if it does by now. */
  get knownTarget(): Target | undefined {
    return this.#target === "awaited" ? undefined : this.#target;
  }

  close(): void {
    this.#server.close();
    this.leadTo(undefined);
  }
}

export class Network {
  readonly #host: string;
  readonly #callersOf: CallersOf;
  readonly #doors = new Set<Door>();
  readonly #connections = new Set<Connection>();
  #rules: readonly Rule[] = [];
  #lookingUp: Promise<void> | undefined;

  /** `host`: address of this machine that all parts reach. */
  constructor(host: string, callersOf: CallersOf) {
    this.#host = host;
    this.#callersOf = callersOf;
  }

  get rules(): readonly Rule[] {
    return this.#rules;
  }

  add(...rules: readonly Rule[]): void {
    this.#lookUp();
    this.#rules = [...this.#rules, ...rules];
  }

  /** All links are good again. Connections that lost bytes are reset. */
  heal(): void {
    this.#rules = [];
    for (const { sockets, holed } of this.#connections) if (holed) for (const socket of sockets) socket.destroy();
  }

  async open(part: string): Promise<Door> {
    const server = createServer({ pauseOnConnect: true, noDelay: true }, (near) => void this.#join(near, part, door));
    await new Promise<void>((resolve, reject) => server.once("error", reject).listen(0, this.#host, resolve));
    const door = new Door(server);
    this.#doors.add(door);
    return door;
  }

  close(): void {
    for (const door of this.#doors) door.close();
    for (const { sockets } of this.#connections) for (const socket of sockets) socket.destroy();
  }

  async #join(near: Socket, part: string, door: Door): Promise<void> {
    near.on("error", () => near.destroy());
    const target = await door.target;
    if (target === undefined || near.destroyed) return void near.destroy();
    const far = createConnection({ ...target, noDelay: true });
    const { remoteAddress: host = "", remotePort: from = 0, localPort: to = 0 } = near;
    const connection: Connection = { host, from, to, part, caller: undefined, sockets: [near, far], holed: false };
    this.#connections.add(connection);
    const end = () => {
      this.#connections.delete(connection);
      near.destroy();
      far.destroy();
    };
    for (const socket of connection.sockets) socket.on("error", end).on("close", end);
    // As long as all links are good, nobody has to know who connects.
    if (this.#rules.length > 0) await this.#lookUpSoon();
    this.#carry(connection, near, far, () => this.#quality(connection.caller ?? "", part));
    this.#carry(connection, far, near, () => this.#quality(part, connection.caller ?? ""));
  }

  #lookUpSoon(): Promise<void> {
    this.#lookingUp ??= new Promise((resolve) => {
      setTimeout(() => {
        this.#lookingUp = undefined;
        this.#lookUp();
        resolve();
      }, LOOK_UP_MS);
    });
    return this.#lookingUp;
  }

  #lookUp(): void {
    const unknown = [...this.#connections].filter(({ caller }) => caller === undefined);
    if (unknown.length === 0) return;
    const callers = this.#callersOf(unknown);
    for (const connection of unknown) connection.caller = callers.get(connection) ?? "";
  }

  #quality(from: string, to: string): LinkQuality | "cut" {
    return this.#rules.findLast((rule) => concerns(rule, from, to))?.quality ?? GOOD;
  }

  #carry(connection: Connection, from: Socket, to: Socket, quality: () => LinkQuality | "cut"): void {
    let freeAtMs = 0;
    let queued = 0;
    // Timers of different lengths that are due together ring in any order, so each delivers the oldest piece.
    const underWay: Buffer[] = [];
    const deliver = () => {
      const bytes = underWay.shift() as Buffer;
      queued -= bytes.length;
      if (!to.destroyed && !connection.holed) to.write(bytes);
      if (queued <= QUEUE_MAX) from.resume();
    };
    from.on("data", (bytes: Buffer) => {
      const now = quality();
      if (now === "cut") {
        connection.holed = true;
        return;
      }
      const { latencyMs, loss, rate } = now;
      if (now === GOOD && queued === 0) {
        if (!to.write(bytes)) from.pause();
        return;
      }
      const nowMs = performance.now();
      const stallMs = Math.random() < loss ? STALL_MS : 0;
      // The line is taken for as long as the piece needs; what comes after waits behind it.
      freeAtMs = Math.max(freeAtMs, nowMs) + stallMs + (bytes.length / rate) * 1000;
      queued += bytes.length;
      if (queued > QUEUE_MAX) from.pause();
      underWay.push(bytes);
      setTimeout(deliver, freeAtMs + latencyMs - nowMs);
    });
    to.on("drain", () => from.resume());
    from.resume();
  }
}
