// A task group's network in Docker: an idle infra container holds the network namespace, and the tasks join it.
//
// Unless `infra_image` is set, the container runs the host's `sleep` in an empty image, so that nothing is pulled.
import { existsSync } from "node:fs";
import { Readable } from "node:stream";
import { DriverError, type GroupNetwork, type GroupNetworkRequest, type NetworkManager } from "../driver.ts";
import { LABELS } from "./container.ts";
import type { ContainerHost, ContainerInfo } from "./container-host.ts";
import { type Engine, EngineError } from "./engine.ts";
import type { Images } from "./images.ts";
import type { DockerOptions } from "./plugin-options.ts";
import { bindingsOf } from "./published-ports.ts";

const EMPTY_IMAGE = { repo: "steppe/network", tag: "1" };
/** An empty tar archive consists of two zero blocks. */
const EMPTY_ARCHIVE = Buffer.alloc(1024);
const HOST_PROGRAMS = ["/usr", "/bin", "/lib", "/lib64"];
/**
 * An agent in a container cannot see the host's programs, so it uses its own image. The duration is a number because
 * not every busybox supports `sleep infinity`.
 */
const SLEEP_IN_AGENT_IMAGE = { Entrypoint: ["sleep", String(2 ** 31 - 1)], Healthcheck: { Test: ["NONE"] } };

export class DockerNetworks implements NetworkManager {
  readonly #engine: Engine;
  readonly #options: DockerOptions;
  readonly #host: ContainerHost;
  readonly #images: Images;
  readonly #held = new Set<string>();

  constructor(engine: Engine, options: DockerOptions, host: ContainerHost, images: Images) {
    this.#images = images;
    this.#host = host;
    this.#engine = engine;
    this.#options = options;
  }

  holds(allocId: string): boolean {
    return this.#held.has(allocId);
  }

  async open(request: GroupNetworkRequest): Promise<GroupNetwork> {
    this.#held.add(request.allocId);
    const name = infraName(request.allocId);
    try {
      const known = await this.#find(name);
      const infra = known?.State.Running === true ? known : await this.#start(name, request);
      if (infra === known) await this.#host.adopt(name);
      await this.#host.relays?.open(name);
      const network = networkOf(infra, this.#host.addressOf(infra));
      // The engine's PIDs mean nothing inside the agent's container.
      return this.#options.publishAddress === undefined ? network : { ...network, namespace: "" };
    } catch (error) {
      throw new DriverError(`failed to create the task group's network: ${(error as Error).message}`, true, {
        cause: error,
      });
    }
  }

  async close(allocId: string): Promise<void> {
    this.#held.delete(allocId);
    this.#host.relays?.close(infraName(allocId));
    try {
      await this.#engine.delete(`/containers/${infraName(allocId)}`, { query: { force: true } });
    } catch (error) {
      if (!(error instanceof EngineError) || error.status !== 404) throw error;
    }
  }

  async #start(name: string, request: GroupNetworkRequest): Promise<ContainerInfo> {
    const infra = await this.#infraRequest(request);
    await this.#host.withFreePorts(async (moved) => {
      if (await this.#find(name)) await this.#engine.delete(`/containers/${name}`, { query: { force: true } });
      await this.#host.create(name, infra, moved);
      await this.#engine.post(`/containers/${name}/start`);
    });
    const made = await this.#find(name);
    if (made?.State.Running !== true) throw new Error("the infra container exited");
    return made;
  }

  /** The infra container's image and entrypoint, and the host directories to mount for them. */
  async #program(): Promise<readonly [program: object, hostPaths: readonly string[]]> {
    const { infraImage: image, infraPullTimeout } = this.#options;
    if (image !== undefined) {
      const request = { signal: new AbortController().signal, note: () => {} };
      await this.#images.provide({ taskDir: "" }, { image, image_pull_timeout: infraPullTimeout }, request);
      return [{ Image: image }, []];
    }
    const agent = await this.#host.agentContainer();
    if (agent !== undefined) return [{ Image: agent.image, ...SLEEP_IN_AGENT_IMAGE }, []];
    if (process.platform !== "linux")
      throw new Error('infra_image is required on this platform: set it in plugin "docker" to a pause image');
    return [{ Image: await this.#emptyImage(), Entrypoint: ["/usr/bin/sleep", "infinity"] }, hostPrograms()];
  }

  /** Gives the agent's user the files below `path`, except nested mounts, by running `chown` in a root container. */
  async reclaim(path: string): Promise<void> {
    const folder = { Type: "bind", Source: path, Target: "/files", BindOptions: { NonRecursive: true } };
    const body = {
      Image: await this.#emptyImage(),
      Entrypoint: ["/bin/chown", "-hR", String(process.getuid?.()), "/files"],
      HostConfig: { NetworkMode: "none", Mounts: [...readOnlyMounts(hostPrograms()), folder] },
    };
    const { Id } = await this.#engine.post<{ readonly Id: string }>("/containers/create", { body });
    try {
      await this.#engine.post(`/containers/${Id}/start`);
      await this.#engine.post(`/containers/${Id}/wait`);
    } finally {
      await this.#engine.delete(`/containers/${Id}`, { query: { force: true } });
    }
  }

  async #infraRequest({ allocId, nodeId, mode, ports, hostname, dns }: GroupNetworkRequest): Promise<object> {
    const [program, hostPaths] = await this.#program();
    const bindings = mode === "none" ? {} : bindingsOf(ports.map((port) => [port, 0] as const));
    return {
      ...program,
      Hostname: hostname === "" ? undefined : hostname,
      Labels: { [LABELS.allocation]: allocId, [LABELS.node]: nodeId },
      ExposedPorts: Object.fromEntries(Object.keys(bindings).map((port) => [port, {}])),
      HostConfig: {
        NetworkMode: mode === "none" ? "none" : "default",
        PortBindings: bindings,
        Dns: dns.servers,
        DnsSearch: dns.searches,
        DnsOptions: dns.options,
        RestartPolicy: { Name: "unless-stopped" },
        Mounts: readOnlyMounts(hostPaths),
      },
    };
  }

  async #emptyImage(): Promise<string> {
    const name = `${EMPTY_IMAGE.repo}:${EMPTY_IMAGE.tag}`;
    try {
      await this.#engine.get(`/images/${encodeURIComponent(name)}/json`);
    } catch (error) {
      if (!(error instanceof EngineError) || error.status !== 404) throw error;
      const query = new URLSearchParams({ fromSrc: "-", ...EMPTY_IMAGE });
      await this.#engine.upload(`/images/create?${query}`, Readable.from([EMPTY_ARCHIVE]));
    }
    return name;
  }

  async #find(name: string): Promise<ContainerInfo | undefined> {
    try {
      return await this.#engine.get<ContainerInfo>(`/containers/${name}/json`);
    } catch (error) {
      if (error instanceof EngineError && error.status === 404) return undefined;
      throw error;
    }
  }
}

const infraName = (allocId: string): string => `nomad_init_${allocId}`;

const hostPrograms = (): string[] => HOST_PROGRAMS.filter((path) => existsSync(path));

function readOnlyMounts(paths: readonly string[]): object[] {
  return paths.map((path) => ({ Type: "bind", Source: path, Target: path, ReadOnly: true }));
}

function networkOf({ Id, State, Config }: ContainerInfo, address: string): GroupNetwork {
  const hostname = Config?.Hostname ?? "";
  return { namespace: `/proc/${State.Pid}/ns/net`, container: Id, address, hostname };
}
