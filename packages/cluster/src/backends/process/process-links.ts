// Local processes all connect from 127.0.0.1, so each must identify itself to the link proxy. Agents load
// `caller-preload.ts`, which redirects their connections from a proxy listener to one shared port, the gateway, and
// first sends the line "LISTENER_PORT CALLER". The listeners themselves expect no such line, so they also serve
// programs outside the cluster.
import { mkdir } from "node:fs/promises";
import type { Socket } from "node:net";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { bundleFolder } from "../../host/command.ts";
import { readLine } from "../../links/listener.ts";
import { LinkProxy, type ProxyListener } from "../../links/proxy.ts";

/** @internal */
export class ProcessLinks extends LinkProxy {
  readonly #folder: string;
  readonly #listeners = new Map<number, ProxyListener>();
  #gateway: Promise<number> | undefined;

  /**
   * For each proxy listener, `folder` gets a file that is named after the listener's port and contains the port of the
   * gateway, to which agents connect instead. Agents read the file on every connection, so they find listeners that
   * open later, and the gateway of a restarted proxy.
   */
  constructor(folder: string) {
    super("127.0.0.1");
    this.#folder = folder;
  }

  override async open(owner: string, port = 0): Promise<ProxyListener> {
    const listener = await super.open(owner, port);
    this.#listeners.set(listener.port, listener);
    this.#gateway ??= this.listen(0, (socket) => this.#accept(socket));
    const [gateway] = await Promise.all([this.#gateway, mkdir(this.#folder, { recursive: true })]);
    writeAtomic(join(this.#folder, String(listener.port)), String(gateway), { mode: 0o666 });
    return listener;
  }

  /** Returns `env` with a Node `--import` added, which makes an agent identify itself to the link proxy as `caller`. */
  async environment(caller: string, env: NodeJS.ProcessEnv): Promise<NodeJS.ProcessEnv> {
    // Use the bundled file even in a checkout, because stripping types would slow every agent's start.
    const preload = pathToFileURL(join(await bundleFolder(), "caller-preload.js"));
    preload.search = String(new URLSearchParams({ caller, listeners: this.#folder }));
    const { NODE_OPTIONS = "" } = { ...process.env, ...env };
    return { ...env, NODE_OPTIONS: `--import=${preload} ${NODE_OPTIONS}` };
  }

  async #accept(socket: Socket): Promise<void> {
    const [, port, caller = ""] = /^(\d+) (.*)/.exec(String(await readLine(socket))) ?? [];
    const listener = this.#listeners.get(Number(port));
    if (listener === undefined) socket.destroy();
    else await this.join(socket, listener, () => caller);
  }
}
