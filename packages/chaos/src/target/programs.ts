// Starts the user's programs, and opens connections, at a place on the cluster's network.
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import type { Duplex } from "node:stream";
import { type ClientContainer, sendSignal, startClientContainer } from "@steppe/cluster";
import { runningServers } from "./api.ts";
import { openProxy } from "./proxy.ts";
import { RELAY_SCRIPT, Relay } from "./relay.ts";
import { type ChaosTarget, regionNames } from "./target.ts";

export interface Place {
  /** The region or process whose network faults apply. A region stands for its first node. Default: none do. */
  readonly from?: string | undefined;
  /** The region of `NOMAD_ADDR`. Default: that of `from`, or else the first. */
  readonly region?: string | undefined;
  readonly image?: string | undefined;
  readonly dir?: string | undefined;
}

/** It is killed, with all that it has started, when it exits or its signal aborts. */
export type Program = ChildProcessWithoutNullStreams;

/** Killing `docker exec` only closes the command's input, so a shell beside it waits for that and kills its group. */
const UNTIL_INPUT_ENDS = 'exec 3<&0; { read -r line <&3; kill -9 0; } >/dev/null 2>&1 & "$@" </dev/null 3<&-';

export class Programs {
  readonly #target: ChaosTarget;
  readonly #closed = new AbortController();
  readonly #containers = new Map<string, ClientContainer>();
  readonly #relays = new Map<string, Promise<Relay>>();
  #proxy: Promise<string> | undefined;

  constructor(target: ChaosTarget) {
    this.#target = target;
  }

  /** No program of this machine can join a network of containers. */
  isInContainer({ from, image }: Place): boolean {
    return this.#target.containers !== undefined && (from ?? image) !== undefined;
  }

  /** Starts the container that the place needs, if any, so that its first command is not delayed. */
  async prepare(place: Place): Promise<void> {
    if (this.isInContainer(place)) await this.#containerAt(place);
  }

  /** Unless it `readsInput`, its standard input is empty. */
  async start(
    command: readonly string[],
    place: Place,
    { env: own, signal, readsInput = false }: { env?: NodeJS.ProcessEnv; signal: AbortSignal; readsInput?: boolean },
  ): Promise<Program> {
    const env = { ...(await this.#environment(place)), ...own };
    const isInContainer = this.isInContainer(place);
    const launcher = isInContainer
      ? ["docker", "exec", "--interactive", ...namesOf(env), await this.#containerAt(place)]
      : await this.#launcher(place);
    const guard = isInContainer && !readsInput ? ["/bin/sh", "-c", UNTIL_INPUT_ENDS, "sh"] : [];
    signal.throwIfAborted();
    const program = spawnGroup([...launcher, ...guard, ...command], place.dir, env, signal);
    if (!readsInput && !isInContainer) program.stdin.end();
    return program;
  }

  /** Opens a TCP connection that is under the network faults of `from`. */
  async connect(from: string | undefined, host: string, port: number): Promise<Duplex> {
    const { network, containers } = this.#target;
    if (from === undefined || (network ?? containers) === undefined) return await this.#target.connect(host, port);
    const relay = this.#relays.get(from) ?? this.#startRelay(from);
    this.#relays.set(from, relay);
    return await (await relay).connect(host, port);
  }

  async close(): Promise<void> {
    this.#closed.abort();
    await Promise.all([...this.#containers.values()].map((it) => it.remove()));
  }

  async #startRelay(from: string): Promise<Relay> {
    const { containers } = this.#target;
    const command = [containers === undefined ? process.execPath : "node", "-e", RELAY_SCRIPT];
    const program = await this.start(command, { from }, { signal: this.#closed.signal, readsInput: true });
    program.once("close", () => this.#relays.delete(from));
    return new Relay(program);
  }

  async #launcher({ from, region }: Place): Promise<readonly string[]> {
    const { network, containers } = this.#target;
    return (network && !containers && (await this.#target.commandIn?.(from ?? region))) || [];
  }

  #containerAt({ from: name, dir, image = this.#target.containers?.image }: Place): Promise<string> {
    this.#closed.signal.throwIfAborted();
    const { networkName: network, parts } = this.#target;
    if (network === undefined)
      throw new Error("cannot start a container: this cluster was started by an older Steppe release");
    const from = parts.find((it) => it.region === name && it.role === "client")?.id ?? name;
    const key = JSON.stringify([from, image, dir]);
    const container = this.#containers.get(key) ?? startClientContainer({ network, from, image, dir });
    this.#containers.set(key, container);
    return container.started;
  }

  async #environment(place: Place): Promise<NodeJS.ProcessEnv> {
    const target = this.#target;
    const isInContainer = this.isInContainer(place);
    const regions = regionNames(target.parts);
    const addressOf = (region: string): string | undefined => {
      if (isInContainer) return `http://${region.toLowerCase()}-api:4646`;
      const anyServer = target.parts.find((it) => it.region === region && it.role === "server");
      return (runningServers(target, region)[0] ?? anyServer)?.http;
    };
    const needsProxy = target.containers !== undefined && !isInContainer;
    if (needsProxy) this.#proxy ??= openProxy(target, this.#closed.signal);
    const region = place.region ?? place.from?.split("/")[0] ?? regions[0] ?? "";
    return {
      ...Object.fromEntries(
        regions.map((it) => [`NOMAD_ADDR_${it.toUpperCase().replaceAll("-", "_")}`, addressOf(it)]),
      ),
      NOMAD_ADDR: addressOf(region),
      NOMAD_TOKEN: target.token,
      STEPPE_REGION: region,
      // To curl, an empty proxy is none, so the same command works on every cluster.
      STEPPE_PROXY: needsProxy ? await this.#proxy : "",
    };
  }
}

/** `docker` takes the values from its own environment, so that the token is not in the process list. */
function namesOf(env: NodeJS.ProcessEnv): string[] {
  return Object.entries(env).flatMap(([name, value]) => (value === undefined ? [] : `--env=${name}`));
}

function spawnGroup(command: string[], cwd: string | undefined, own: NodeJS.ProcessEnv, signal: AbortSignal): Program {
  // The user's own NOMAD_ variables point at another cluster.
  const inherited = Object.entries(process.env).filter(([name]) => !/^NOMAD_(?!VAR_)/.test(name));
  const env = { ...Object.fromEntries(inherited), ...own };
  const child = spawn(command[0] ?? "", command.slice(1), { cwd, env, detached: true });
  const killGroup = (): void => {
    child.off("exit", killGroup);
    if (child.pid !== undefined) sendSignal(-child.pid, "SIGKILL");
  };
  const abort = (): void => {
    if (child.exitCode === null && child.signalCode === null) killGroup();
    // A process that has left the group may still hold the pipes.
    for (const stream of [child.stdin, child.stdout, child.stderr]) stream.destroy();
  };
  signal.addEventListener("abort", abort);
  child.on("exit", killGroup).once("close", () => signal.removeEventListener("abort", abort));
  // A program that exits without reading is reported by its exit.
  child.stdin.on("error", () => undefined);
  return child;
}
