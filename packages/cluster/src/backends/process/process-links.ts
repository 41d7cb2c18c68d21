// Processes all connect from 127.0.0.1, so each has to say who it is. Agents load `caller-preload.ts`, which redirects
// their connections from a door to the gateway, and sends the line "DOOR_PORT CALLER" first. The doors themselves expect
// no such line, and so serve outsiders too.
import { mkdir, rename, writeFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { steppeCommand } from "../../host/command.ts";
import { readLine } from "../../links/listener.ts";
import { LinkProxy, type ProxyListener } from "../../links/proxy.ts";

/** @internal */
export class ProcessLinks extends LinkProxy {
  readonly #folder: string;
  readonly #doors = new Map<number, ProxyListener>();
  #gateway: Promise<number> | undefined;

  /**
   * `folder` gets a file for each door, named by its port, that holds the gateway's port. Agents read it for every
   * connection, so they find doors that open later, and the gateway of a new holder.
   */
  constructor(folder: string) {
    super("127.0.0.1");
    this.#folder = folder;
  }

  override async open(part: string, port = 0): Promise<ProxyListener> {
    const door = await super.open(part, port);
    this.#doors.set(door.port, door);
    this.#gateway ??= this.listen(0, (socket) => this.#accept(socket));
    const gateway = await this.#gateway;
    const file = join(this.#folder, String(door.port));
    await mkdir(this.#folder, { recursive: true });
    await writeFile(`${file}.new`, String(gateway));
    await rename(`${file}.new`, file);
    return door;
  }

  /** `env`, plus what makes an agent identify itself as `part`. */
  async environment(part: string, env: NodeJS.ProcessEnv): Promise<NodeJS.ProcessEnv> {
    // In a checkout, take the built file: stripping types would slow every agent's start.
    const isCheckout = import.meta.url.endsWith(".ts");
    const sibling = isCheckout ? pathToFileURL((await steppeCommand()).at(-1) as string) : import.meta.url;
    const preload = new URL(`caller-preload.js?${new URLSearchParams({ part, doors: this.#folder })}`, sibling);
    const { NODE_OPTIONS = "" } = { ...process.env, ...env };
    return { ...env, NODE_OPTIONS: `--import=${preload} ${NODE_OPTIONS}` };
  }

  async #accept(socket: Socket): Promise<void> {
    const [, port, caller = ""] = /^(\d+) (.*)/.exec(String(await readLine(socket))) ?? [];
    const door = this.#doors.get(Number(port));
    if (door === undefined) socket.destroy();
    else await this.join(socket, door, () => caller);
  }
}
