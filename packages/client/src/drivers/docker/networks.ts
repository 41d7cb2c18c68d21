// A group's network as the engine has it: a container that does nothing holds it, and the tasks join that.
//
// Its image has no content unless the agent names one: the host's own `sleep` runs in it, so that nothing is pulled.
import { existsSync } from "node:fs";
import { Readable } from "node:stream";
import type { GroupNetwork, GroupNetworkRequest, NetworkMaker } from "../../networks/group-network.ts";
import { DriverError } from "../driver.ts";
import { LABELS } from "./container.ts";
import { type Engine, EngineError } from "./engine.ts";
import type { DockerOptions } from "./plugin-options.ts";
import { bindingsOf } from "./published-ports.ts";

const EMPTY_IMAGE = { repo: "steppe/network", tag: "1" };
/** The end of an archive that has no files. */
const EMPTY_ARCHIVE = Buffer.alloc(1024);
const HOST_PROGRAMS = ["/usr", "/bin", "/lib", "/lib64"];

interface HolderFacts {
  readonly Id: string;
  readonly State: { readonly Running: boolean; readonly Pid: number };
  readonly NetworkSettings: { readonly SandboxKey: string; readonly IPAddress?: string };
}

type CreateContainer = (name: string, body: object) => Promise<string>;

export class DockerNetworks implements NetworkMaker {
  readonly #engine: Engine;
  readonly #options: DockerOptions;
  readonly #create: CreateContainer;
  readonly #held = new Set<string>();

  constructor(engine: Engine, options: DockerOptions, create: CreateContainer) {
    this.#create = create;
    this.#engine = engine;
    this.#options = options;
  }

  holds(allocId: string): boolean {
    return this.#held.has(allocId);
  }

  async open(request: GroupNetworkRequest): Promise<GroupNetwork> {
    this.#held.add(request.allocId);
    const name = holderName(request.allocId);
    try {
      const known = await this.#find(name);
      if (known?.State.Running === true) return networkOf(known);
      if (known !== undefined) await this.#engine.delete(`/containers/${name}`, { query: { force: true } });
      const Image = this.#options.infraImage ?? (await this.#emptyImage());
      await this.#create(name, { Image, ...this.#holder(request) });
      await this.#engine.post(`/containers/${name}/start`);
      const made = await this.#find(name);
      if (made?.State.Running !== true) throw new Error("its container has ended");
      return networkOf(made);
    } catch (error) {
      throw new DriverError(`network of the group could not be made: ${(error as Error).message}`, true, {
        cause: error,
      });
    }
  }

  async close(allocId: string): Promise<void> {
    this.#held.delete(allocId);
    try {
      await this.#engine.delete(`/containers/${holderName(allocId)}`, { query: { force: true } });
    } catch (error) {
      if (!(error instanceof EngineError) || error.status !== 404) throw error;
    }
  }

  #holder({ allocId, nodeId, mode, ports, hostname, dns }: GroupNetworkRequest): object {
    const bindings = mode === "none" ? {} : bindingsOf(ports.map((port) => [port, 0] as const));
    const isOwnImage = this.#options.infraImage === undefined;
    const programs = isOwnImage ? HOST_PROGRAMS.filter((path) => existsSync(path)) : [];
    return {
      ...(isOwnImage && { Entrypoint: ["/usr/bin/sleep", "infinity"] }),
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
        Mounts: programs.map((path) => ({ Type: "bind", Source: path, Target: path, ReadOnly: true })),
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

  async #find(name: string): Promise<HolderFacts | undefined> {
    try {
      return await this.#engine.get<HolderFacts>(`/containers/${name}/json`);
    } catch (error) {
      if (error instanceof EngineError && error.status === 404) return undefined;
      throw error;
    }
  }
}

const holderName = (allocId: string): string => `nomad_init_${allocId}`;

function networkOf({ Id, State, NetworkSettings }: HolderFacts): GroupNetwork {
  return { namespace: `/proc/${State.Pid}/ns/net`, container: Id, address: NetworkSettings.IPAddress ?? "" };
}
