import type { Socket } from "node:net";

const LINE_MAX = 4096;

export interface Target {
  readonly host: string;
  readonly port: number;
}

/** The address at which others reach a process. It is known before the process runs, and outlasts its restarts. */
export class ProxyListener {
  /** The ID of the process that the listener forwards to. */
  readonly owner: string;
  readonly port: number;
  /** `host:port`. */
  readonly address: string;
  /** Reads the connecting process's ID from the socket. Set only if the protocol sends it in the first bytes. */
  readCaller: ((socket: Socket) => Promise<string>) | undefined;
  /** Connections that arrived while the process was starting. */
  readonly #waiting: ((target: Target | undefined) => void)[] = [];
  #target: Target | "starting" | undefined;

  constructor(owner: string, host: string, port: number) {
    this.owner = owner;
    this.port = port;
    this.address = `${host}:${port}`;
  }

  /** Sets where the process listens. With undefined, connections are closed. */
  forwardTo(target: Target | undefined): void {
    this.#target = target;
    for (const resolve of this.#waiting.splice(0)) resolve(target);
  }

  /** Makes new connections wait for the next `forwardTo`. */
  hold(): void {
    this.#target = "starting";
  }

  /** Where the process listens. Waits while the process is starting, and resolves with undefined if it is down. */
  get target(): Promise<Target | undefined> {
    if (this.#target !== "starting") return Promise.resolve(this.#target);
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  /** Like `target`, but undefined while the process is starting. */
  get knownTarget(): Target | undefined {
    return this.#target === "starting" ? undefined : this.#target;
  }
}

/** Takes the first line from a socket, with its line break, and leaves the rest unread. */
export async function readLine(socket: Socket): Promise<Buffer> {
  let bytes = Buffer.alloc(0);
  for await (const chunk of socket.iterator({ destroyOnReturn: false })) {
    bytes = Buffer.concat([bytes, chunk]);
    const end = bytes.indexOf("\n") + 1;
    if (end > 0) {
      socket.unshift(bytes.subarray(end));
      return bytes.subarray(0, end);
    }
    if (bytes.length > LINE_MAX) break;
  }
  throw new Error("the caller did not send a line");
}
