import type { Socket } from "node:net";

const LINE_MAX = 4096;

export interface Target {
  readonly host: string;
  readonly port: number;
}

/** The address at which others reach a part. It is known before the part runs, and stays through its restarts. */
export class ProxyListener {
  readonly part: string;
  readonly port: number;
  /** `host:port`. */
  readonly address: string;
  /** Set where the protocol names the caller in its first bytes. */
  readCaller: ((socket: Socket) => Promise<string>) | undefined;
  /** Connections that came before the part listened. */
  readonly #waiting: ((target: Target | undefined) => void)[] = [];
  #target: Target | "awaited" | undefined;

  constructor(part: string, host: string, port: number) {
    this.part = part;
    this.port = port;
    this.address = `${host}:${port}`;
  }

  /** Where the part listens now; undefined: nowhere, and who connects is refused. */
  forwardTo(target: Target | undefined): void {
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
