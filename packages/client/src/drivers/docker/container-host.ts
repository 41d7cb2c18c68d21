// What the containers of tasks and of group networks have in common: where the agent stands to the engine.
import type { Logger } from "@steppe/model";
import { type AgentContainer, asSibling, inspectAgentContainer } from "./agent-container.ts";
import type { Engine } from "./engine.ts";
import { recordEngine } from "./engine-record.ts";
import type { DockerOptions } from "./plugin-options.ts";
import { PortRelays } from "./port-relays.ts";

interface HostParts {
  readonly options: DockerOptions;
  readonly nodeId: string;
  readonly logger: Logger;
  readonly stateDir?: string;
}

export class ContainerHost {
  /** Only for an agent in a container. */
  readonly relays: PortRelays | undefined;
  readonly #engine: Engine;
  readonly #parts: HostParts;
  #agent: AgentContainer | undefined;

  constructor(engine: Engine, parts: HostParts) {
    this.#engine = engine;
    this.#parts = parts;
    this.relays = parts.options.publishAddress === undefined ? undefined : new PortRelays(engine, parts.logger);
  }

  /** Undefined for an agent on the engine's host. */
  async agentContainer(): Promise<AgentContainer | undefined> {
    const { publishAddress } = this.#parts.options;
    if (publishAddress !== undefined) this.#agent ??= await inspectAgentContainer(this.#engine, publishAddress);
    return this.#agent;
  }

  /** Resolves with the container's ID. */
  async create(name: string, request: object): Promise<string> {
    const { stateDir, nodeId, options } = this.#parts;
    if (stateDir !== undefined) recordEngine(stateDir, nodeId, options);
    const agent = await this.agentContainer();
    const body = agent === undefined ? request : asSibling(request, agent);
    return (await this.#engine.post<{ readonly Id: string }>("/containers/create", { query: { name }, body })).Id;
  }
}
