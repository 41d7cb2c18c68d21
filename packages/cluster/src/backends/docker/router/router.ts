// The host's end of the router: the container that proxies all links and has all volumes.
import { randomUUID } from "node:crypto";
import type { Duplex } from "node:stream";
import { bundleFolder } from "../../../host/command.ts";
import { docker, dockerWith, inspect, isUp } from "../../../host/docker.ts";
import { codedError } from "../../../host/ports.ts";
import { request } from "../../../http/request.ts";
import { openTunnel } from "../../../http/tunnel.ts";
import type { Links, Rule } from "../../../links/rules.ts";
import { createSerial } from "../../../serial.ts";
import { until } from "../../../until.ts";
import { CODE, type Commands, SECRET_VARIABLE } from "./protocol.ts";

type Control = { readonly url: string; readonly headers: Record<string, string> };

const TIMEOUT_MS = 120_000;

/** @internal */
export class Router implements Links {
  readonly container: string;
  readonly #inOrder = createSerial();
  /** Undefined until they are set, so that a router that was taken over keeps its rules. */
  #rules: readonly Rule[] | undefined;
  #control: Control | undefined;

  constructor(container: string) {
    this.container = container;
  }

  /** Starts the container unless it runs, with this installation's code, and resolves once it accepts commands. */
  async start(createArguments: readonly string[]): Promise<void> {
    const found = await inspect(this.container);
    if (found.status === "removed") {
      await dockerWith(
        { env: { [SECRET_VARIABLE]: randomUUID() } },
        "create",
        `--env=${SECRET_VARIABLE}`,
        ...createArguments,
      );
    }
    if (found.status === "paused") await docker("unpause", this.container);
    if (!isUp(found)) {
      await docker("cp", `${await bundleFolder()}/.`, `${this.container}:${CODE}`);
      await docker("start", this.container);
    }
    const { publishedPort, env } = await inspect(this.container);
    const secret = env.find((it) => it.startsWith(`${SECRET_VARIABLE}=`))?.split("=")[1];
    this.#control = { url: `http://127.0.0.1:${publishedPort}`, headers: { authorization: `Bearer ${secret}` } };
    const hasEnded = async () => !isUp(await inspect(this.container));
    const what = `${this.container} responds at ${this.#control.url} (the Docker engine must publish ports on this machine)`;
    await until(what, async () => (await this.responds()) || hasEnded(), { timeoutMs: TIMEOUT_MS, pauseMs: 100 });
    if (!(await this.responds()))
      throw new Error(`${this.container} exited during startup: check that its image is a Steppe image`);
    if (this.#rules !== undefined) await this.setRules(this.#rules);
  }

  async responds(): Promise<boolean> {
    return (await this.call("ping").catch(() => false)) !== false;
  }

  setRules(rules: readonly Rule[]): Promise<void> {
    return this.#inOrder(async () => {
      await this.call("setRules", rules);
      this.#rules = rules;
    });
  }

  async call<Name extends keyof Commands>(
    name: Name,
    ...args: Parameters<Commands[Name]>
  ): Promise<Awaited<ReturnType<Commands[Name]>>> {
    const { url, headers } = this.#open();
    const options = { headers: { ...headers, connection: "close" }, timeoutMs: TIMEOUT_MS };
    const { status, text } = await request("POST", `${url}/${name}`, args, options).catch((cause: Error) => {
      throw new Error(`${this.container} is not responding: ${cause.message}`, { cause });
    });
    if (status !== 200) throw new Error(`${this.container}: ${name} failed: ${text}`);
    return JSON.parse(text);
  }

  /** A TCP connection to an address on the cluster's network. */
  async connect(host: string, port: number): Promise<Duplex> {
    const { url, headers } = this.#open();
    return await openTunnel(url, host, port, headers).catch(({ code, message }) => {
      throw codedError(`connect ${code ?? message} ${host}:${port}`, code ?? message);
    });
  }

  /** The container keeps running. */
  close(): void {
    this.#control = undefined;
  }

  #open(): Control {
    if (this.#control === undefined) throw new Error("the cluster is not running");
    return this.#control;
  }
}
