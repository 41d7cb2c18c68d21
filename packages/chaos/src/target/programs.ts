// Starts the user's programs, and opens connections, at a place on the cluster's network.
import { randomUUID } from "node:crypto";
import { setMaxListeners } from "node:events";
import type { Duplex } from "node:stream";
import { type ClientContainer, mountArguments, secretVariables, startClientContainer } from "@steppe/cluster";
import { runningServers } from "@steppe/cluster/jobs";
import { own } from "@steppe/model";
import { composeVariables, containerNamed } from "./compose.ts";
import { ContainerShell } from "./container-shell.ts";
import { openEngineGuard } from "./engine-guard.ts";
import type { Excerpt } from "./output.ts";
import { exitOf, NoContainer, outputOf, type Program, spawnGroup } from "./program.ts";
import { openProxy } from "./proxy.ts";
import { RELAY_SCRIPT, Relay } from "./relay.ts";
import { type ChaosTarget, regionNames, regionOf } from "./target.ts";

export interface Place {
  /** The region or process whose network faults apply. A region stands for its first node. Default: none do. */
  readonly from?: string | undefined;
  /** The region of `NOMAD_ADDR`. Default: that of `from`, or else the first. */
  readonly region?: string | undefined;
  readonly image?: string | undefined;
  /** A Compose service, in whose own container the program runs. It overrides `from`. */
  readonly inside?: string | undefined;
  readonly dir?: string | undefined;
}

interface RunOptions {
  readonly wantsOutput?: boolean;
  /** Collects the command's standard error. */
  readonly stderr?: Excerpt;
  /** Called with the ID of its process group, unless it runs in a container. */
  readonly onStart?: (group: number) => unknown;
}

/** Waits up to 10 s for the container's last interface, since a Compose project's networks are attached after its creation. */
const WHEN_ATTACHED = 'n=0; until [ -e "/sys/class/net/$0" ] || [ $((n += 1)) -gt 10 ]; do sleep 1; done; exec "$@"';

const ENGINE_VARIABLES = ["DOCKER_HOST", "DOCKER_CONTEXT", "DOCKER_TLS", "DOCKER_TLS_VERIFY", "DOCKER_CERT_PATH"];

export class Programs {
  readonly #target: ChaosTarget;
  readonly #closed = new AbortController();
  readonly #containers = new Map<string, ClientContainer>();
  /** By container. */
  readonly #idleShells = new Map<string, ContainerShell[]>();
  readonly #launchers = new Map<string | undefined, readonly string[]>();
  readonly #relays = new Map<string, Promise<Relay>>();
  readonly #onRefusal: (reason: string) => void;
  #proxy: Promise<string> | undefined;
  #docker: Promise<NodeJS.ProcessEnv> | undefined;

  /** `onRefusal` is called if a program asks Docker for something that may change the user's own data. */
  constructor(target: ChaosTarget, onRefusal: (reason: string) => void = () => {}) {
    this.#target = target;
    this.#onRefusal = onRefusal;
    setMaxListeners(Infinity, this.#closed.signal);
  }

  /** No program of this machine can join a network of containers. */
  isInContainer({ from, image, inside }: Place): boolean {
    return this.#target.containers !== undefined && (from ?? image ?? inside) !== undefined;
  }

  /** Starts the container or the guard that the place needs, if any, so that its first command is not delayed. */
  async prepare(place: Place): Promise<void> {
    await (this.isInContainer(place) ? this.#containerAt(place) : this.#dockerVariables());
  }

  /** Runs a shell command, and rejects unless it exits with 0. If it `wantsOutput`, it resolves with that. */
  async run(
    command: string,
    place: Place,
    env: NodeJS.ProcessEnv,
    signal: AbortSignal,
    { wantsOutput = false, stderr, onStart }: RunOptions = {},
  ): Promise<string> {
    if (!this.isInContainer(place)) {
      const program = await this.start(["/bin/sh", "-c", command], place, env, signal);
      if (program.pid !== undefined) onStart?.(program.pid);
      program.stdin.end();
      program.stderr.on("data", (chunk) => stderr?.add(chunk));
      return wantsOutput ? await outputOf(program) : await exitOf(program).then(() => "");
    }
    const container = await this.#containerAt(place);
    const idle = (this.#idleShells.get(container) ?? []).filter(({ isOpen }) => isOpen);
    this.#idleShells.set(container, idle);
    const shell = idle.pop() ?? new ContainerShell(await this.start(["/bin/sh"], place, {}, this.#closed.signal));
    return await shell.run(command, env, signal, stderr).finally(() => this.#idleShells.get(container)?.push(shell));
  }

  /** Starts a program that reads its standard input. In a container, it must exit when that ends. */
  async start(
    command: readonly string[],
    place: Place,
    given: NodeJS.ProcessEnv,
    signal: AbortSignal,
  ): Promise<Program> {
    const env = { ...(await this.#environment(place)), ...given };
    const launcher = this.isInContainer(place)
      ? ["docker", "exec", "--interactive", ...envFlags(env), await this.#containerAt(place)]
      : await this.#launcher(place);
    return spawnGroup([...launcher, ...command], place.dir, env, signal);
  }

  /**
   * Starts `waiter` on this machine. Its last arguments are a command line that runs `command` at the place, also after
   * this process has ended.
   */
  async startLater(
    waiter: readonly string[],
    command: readonly string[],
    place: Place,
    given: NodeJS.ProcessEnv,
    signal: AbortSignal,
  ): Promise<Program> {
    // The waiter enters the place at once, because the cluster's namespaces may be gone by then.
    if (!this.isInContainer(place))
      return await this.start([...waiter, ...command], place, { ...given, ...ownEngine() }, signal);
    const env = { ...(await this.#environment(place)), ...given };
    if (place.inside !== undefined) {
      const exec = ["docker", "exec", ...envFlags(env), await this.#containerAt(place)];
      return spawnGroup([...waiter, ...exec, ...command], place.dir, env, signal);
    }
    // The place's container ends with this process, so the command gets a copy.
    const inspect = ["docker", "inspect", "--format={{json .}}", await this.#containerAt(place)];
    const { Name, Image, Config, HostConfig, NetworkSettings } = JSON.parse(
      await outputOf(spawnGroup(inspect, undefined, {}, signal)),
    );
    const interfaces = Object.keys(NetworkSettings.Networks).length;
    const [file, ...args] =
      interfaces > 1 ? ["/bin/sh", "-c", WHEN_ATTACHED, `eth${interfaces - 1}`, ...command] : command;
    const copy = [
      "docker",
      "run",
      "--rm",
      "--init",
      "--no-healthcheck",
      `--name=${Name.slice(1)}-${randomUUID().slice(0, 8)}`,
      `--network=${HostConfig.NetworkMode}`,
      `--user=${Config.User}`,
      `--workdir=${Config.WorkingDir}`,
      `--entrypoint=${file}`,
      ...Object.entries(Config.Labels).map(([name, value]) => `--label=${name}=${value}`),
      ...mountArguments(place.dir),
      ...envFlags(env),
      Image,
      ...args,
    ];
    return spawnGroup([...waiter, ...copy], place.dir, env, signal);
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
    const program = await this.start(command, { from }, {}, this.#closed.signal);
    program.once("close", () => this.#relays.delete(from));
    return new Relay(program);
  }

  /** Remembered, since asking the cluster takes longer than many an operation. */
  async #launcher({ from, region }: Place): Promise<readonly string[]> {
    const { network, containers } = this.#target;
    if (network === undefined || containers !== undefined) return [];
    const name = from ?? region;
    const launcher = this.#launchers.get(name) ?? (await this.#target.commandIn?.(name)) ?? [];
    this.#launchers.set(name, launcher);
    return launcher;
  }

  #containerAt({ from: name, dir, inside, image = this.#target.containers?.image }: Place): Promise<string> {
    this.#closed.signal.throwIfAborted();
    const { networkName: network, parts, composeCopy, composeServices = [] } = this.#target;
    if (inside !== undefined) return Promise.resolve(`${composeCopy?.name}-${containerNamed(composeServices, inside)}`);
    if (network === undefined) throw new NoContainer("cannot start a container: this cluster has no Docker network");
    const from = parts.find((it) => it.region === name && it.role === "client")?.id ?? name;
    const key = JSON.stringify([from, image, dir]);
    const container = this.#containers.get(key) ?? startClientContainer({ network, from, image, dir });
    this.#containers.set(key, container);
    return container.started.catch((cause: Error) => Promise.reject(new NoContainer(cause.message)));
  }

  async #environment(place: Place): Promise<NodeJS.ProcessEnv> {
    const target = this.#target;
    // A service's own variables, such as its NOMAD_ADDR, stay as they are.
    if (place.inside !== undefined) return composeVariables(target);
    const isInContainer = this.isInContainer(place);
    const regions = regionNames(target.parts);
    const addressOf = (region: string): string | undefined => {
      if (isInContainer) return `http://${region.toLowerCase()}-api:4646`;
      const anyServer = target.parts.find((it) => it.region === region && it.role === "server");
      return (runningServers(target, region)[0] ?? anyServer)?.http;
    };
    const needsProxy = target.containers !== undefined && !isInContainer;
    if (needsProxy) this.#proxy ??= openProxy(target, this.#closed.signal);
    const region = place.region ?? regionOf(place.from ?? regions[0] ?? "");
    return {
      ...Object.fromEntries(
        regions.map((it) => [`NOMAD_ADDR_${it.toUpperCase().replaceAll("-", "_")}`, addressOf(it)]),
      ),
      NOMAD_ADDR: addressOf(region),
      NOMAD_TOKEN: target.token,
      STEPPE_REGION: region,
      // To curl, an empty proxy is none, so the same command works on every cluster.
      STEPPE_PROXY: needsProxy ? await this.#proxy : "",
      ...composeVariables(target),
      ...(!isInContainer && (await this.#dockerVariables())),
    };
  }

  /** Point `docker compose` at the copy, and every Docker client at the guard. */
  #dockerVariables(): Promise<NodeJS.ProcessEnv> {
    const { composeCopy: copy, networkName } = this.#target;
    const find = async (): Promise<NodeJS.ProcessEnv> => {
      if (copy === undefined) return {};
      const containers = (await this.#target.composeContainers?.()) ?? [];
      return {
        ...(await secretVariables(containers.map(({ name }) => name))),
        ...Object.fromEntries(ENGINE_VARIABLES.map((it) => [it, undefined])),
        DOCKER_HOST: await openEngineGuard(networkName ?? copy.name, copy, this.#onRefusal, this.#closed.signal),
        COMPOSE_PROJECT_NAME: copy.name,
        ...(copy.file && { COMPOSE_FILE: copy.file, COMPOSE_PATH_SEPARATOR: "\n" }),
      };
    };
    this.#docker ??= find();
    return this.#docker;
  }
}

/** For a command that may run after the guard has ended with this process. */
function ownEngine(): NodeJS.ProcessEnv {
  return Object.fromEntries(ENGINE_VARIABLES.map((it) => [it, own(process.env, it)]));
}

/** `docker` takes the values from its own environment, so that the token is not in the process list. */
function envFlags(env: NodeJS.ProcessEnv): string[] {
  return Object.entries(env).flatMap(([name, value]) => (value === undefined ? [] : `--env=${name}`));
}
