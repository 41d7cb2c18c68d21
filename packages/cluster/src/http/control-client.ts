// Sends commands over HTTP to a cluster's helper process, such as the network emulator. `control-port.ts` serves them.
import type { Duplex } from "node:stream";
import { codedError } from "../host/ports.ts";
import { request } from "./request.ts";
import { openTunnel } from "./tunnel.ts";

const TIMEOUT_MS = 120_000;

export type CommandSet<Commands> = { [Name in keyof Commands]: (...args: never[]) => unknown };

export class ControlClient<Commands extends CommandSet<Commands>> {
  readonly url: string;
  readonly #name: string;
  readonly #headers: Readonly<Record<string, string>>;

  /** `name` identifies the server in error messages. `port` is on 127.0.0.1. */
  constructor(name: string, port: number, secret: string) {
    this.url = `http://127.0.0.1:${port}`;
    this.#name = name;
    this.#headers = { authorization: `Bearer ${secret}` };
  }

  async call<Name extends keyof Commands & string>(
    name: Name,
    ...args: Parameters<Commands[Name]>
  ): Promise<Awaited<ReturnType<Commands[Name]>>> {
    const options = { headers: { ...this.#headers, connection: "close" }, timeoutMs: TIMEOUT_MS };
    const { status, text } = await request("POST", `${this.url}/${name}`, args, options).catch((cause: Error) => {
      throw new Error(`${this.#name} is not responding: ${cause.message}`, { cause });
    });
    if (status !== 200) throw new Error(`${this.#name}: ${name} failed: ${text}`);
    return JSON.parse(text);
  }

  /** Opens a TCP tunnel to an address on the cluster's network. */
  async connect(host: string, port: number): Promise<Duplex> {
    return await openTunnel(this.url, host, port, this.#headers).catch(({ code, message }) => {
      throw codedError(`connect ${code ?? message} ${host}:${port}`, code ?? message);
    });
  }
}
