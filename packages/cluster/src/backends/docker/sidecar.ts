// A helper container of the cluster, such as the router or the network emulator, which takes commands at a published
// port.
import { randomUUID } from "node:crypto";
import { bundleFolder } from "../../host/command.ts";
import { docker, dockerWith, inspect, isUp } from "../../host/docker.ts";
import { type CommandSet, ControlClient } from "../../http/control-client.ts";
import { until } from "../../until.ts";
import { CODE, SECRET_VARIABLE } from "./router/protocol.ts";

const START_TIMEOUT_MS = 120_000;
const START_POLL_MS = 25;
/** During startup, every nth poll also checks whether the container has exited. */
const POLLS_PER_INSPECTION = 20;

/** @internal */
export class Sidecar<Commands extends CommandSet<Commands> & { ping(): void }> {
  readonly container: string;
  #client: ControlClient<Commands> | undefined;

  constructor(container: string) {
    this.container = container;
  }

  get isOpen(): boolean {
    return this.#client !== undefined;
  }

  get client(): ControlClient<Commands> {
    if (this.#client === undefined) throw new Error("the cluster is not running");
    return this.#client;
  }

  /**
   * Starts the container with this Steppe installation's code, unless the container is running. Resolves once it
   * accepts commands.
   */
  async start(createArguments: readonly string[]): Promise<void> {
    const found = await inspect(this.container);
    if (found.status === "removed") {
      const env = { [SECRET_VARIABLE]: randomUUID() };
      await dockerWith({ env }, "create", `--env=${SECRET_VARIABLE}`, ...createArguments);
    }
    if (found.status === "paused") await docker("unpause", this.container);
    if (!isUp(found)) {
      await docker("cp", `${await bundleFolder()}/.`, `${this.container}:${CODE}`);
      await docker("start", this.container);
    }
    const { publishedPort, env } = await inspect(this.container);
    const secret = env.find((it) => it.startsWith(`${SECRET_VARIABLE}=`))?.split("=")[1] ?? "";
    const client = new ControlClient<Commands>(this.container, publishedPort, secret);
    let polls = 0;
    const hasExited = async () => ++polls % POLLS_PER_INSPECTION === 0 && !isUp(await inspect(this.container));
    const outcome = await until(
      `${this.container} responds at ${client.url} (the Docker engine must publish ports on this machine)`,
      async () => ((await responds(client)) ? "responds" : (await hasExited()) && "exited"),
      { timeoutMs: START_TIMEOUT_MS, pauseMs: START_POLL_MS },
    );
    if (outcome === "exited") throw new Error(`${this.container} exited during startup: ${await this.#reason()}`);
    this.#client = client;
  }

  async responds(): Promise<boolean> {
    return this.#client !== undefined && (await responds(this.#client));
  }

  /** Discards the client. The container keeps running. */
  close(): void {
    this.#client = undefined;
  }

  async #reason(): Promise<string> {
    const output = await docker("logs", "--tail=20", this.container).catch(() => "");
    return /^Error: (.*)/m.exec(output)?.[1] ?? "check that its image is a Steppe image";
  }
}

function responds(client: { call(name: "ping", ...args: never[]): Promise<unknown> }): Promise<boolean> {
  return client.call("ping").then(
    () => true,
    () => false,
  );
}
