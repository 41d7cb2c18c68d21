// Creates containers for tasks and group networks, whether the agent runs on the engine's host or in a container.
import { type Logger, type MovedPorts, own } from "@steppe/model";
import { type AgentContainer, asSibling, inspectAgentContainer } from "./agent-container.ts";
import type { Engine } from "./engine.ts";
import { recordEngine } from "./engine-record.ts";
import { withFreePorts } from "./moved-ports.ts";
import type { DockerOptions } from "./plugin-options.ts";
import { PortRelays } from "./port-relays.ts";

interface HostDeps {
  readonly options: DockerOptions;
  readonly nodeId: string;
  readonly nodeAddress?: string;
  readonly logger: Logger;
  readonly stateDir?: string;
}

export interface ContainerInfo {
  readonly Id: string;
  readonly Config?: { readonly Hostname?: string };
  readonly HostConfig?: { readonly NetworkMode?: string };
  readonly State: { readonly Running: boolean; readonly Pid: number };
  readonly NetworkSettings: {
    readonly Networks?: Readonly<Record<string, { readonly IPAddress?: string; readonly GlobalIPv6Address?: string }>>;
  };
}

export class ContainerHost {
  /** Only for an agent in a container. */
  readonly relays: PortRelays | undefined;
  readonly #engine: Engine;
  readonly #deps: HostDeps;
  #agent: AgentContainer | undefined;

  constructor(engine: Engine, deps: HostDeps) {
    this.#engine = engine;
    this.#deps = deps;
    this.relays = deps.options.publishAddress === undefined ? undefined : new PortRelays(engine, deps.logger);
  }

  /** Undefined for an agent on the engine's host. */
  async agentContainer(): Promise<AgentContainer | undefined> {
    const { publishAddress } = this.#deps.options;
    if (publishAddress === undefined) return undefined;
    this.#agent ??= await inspectAgentContainer(this.#engine, publishAddress, this.#deps.nodeAddress);
    return this.#agent;
  }

  /**
   * Calls `start`, which creates and starts a container, and remaps host ports that are in use. A port that this node's
   * previous allocation still holds is not remapped: the start fails, to be retried later.
   */
  withFreePorts<T>(start: (moved: MovedPorts) => Promise<T>): Promise<T> {
    return withFreePorts(start, (port) => this.relays !== undefined && this.relays.targetOf(port) === undefined);
  }

  /** The IP address at which other tasks reach the container directly. Empty if it has no network of its own. */
  addressOf({ NetworkSettings }: ContainerInfo, isIpv6 = false): string {
    const networks = NetworkSettings.Networks ?? {};
    const all = [own(networks, this.#agent?.advertisedNetwork ?? ""), ...Object.values(networks)];
    return all.map((it) => (isIpv6 ? it?.GlobalIPv6Address : it?.IPAddress)).find(Boolean) ?? "";
  }

  /** Resolves with the container's ID. */
  async create(name: string, request: object, moved: MovedPorts): Promise<string> {
    const { stateDir, nodeId, options } = this.#deps;
    if (stateDir !== undefined) recordEngine(stateDir, nodeId, options);
    const agent = await this.agentContainer();
    const body = agent === undefined ? request : asSibling(request, agent, moved);
    const { Id } = await this.#engine.post<{ readonly Id: string }>("/containers/create", { query: { name }, body });
    await this.#joinAdvertisedNetwork(Id);
    return Id;
  }

  /** Connects a recovered container to the node's advertised network, which may be newer than it. Never rejects. */
  async adopt(container: string): Promise<void> {
    await this.#joinAdvertisedNetwork(container).catch((err: unknown) =>
      this.#deps.logger.warn({ err, container }, "cannot connect the container to the node's network"),
    );
  }

  async #joinAdvertisedNetwork(Container: string): Promise<void> {
    const { network, advertisedNetwork } = (await this.agentContainer()) ?? {};
    if (advertisedNetwork === undefined) return;
    const { HostConfig, NetworkSettings } = await this.#engine.get<ContainerInfo>(`/containers/${Container}/json`);
    if (HostConfig?.NetworkMode !== network || own(NetworkSettings.Networks ?? {}, advertisedNetwork)) return;
    await this.#engine.post(`/networks/${advertisedNetwork}/connect`, { body: { Container } });
  }
}
