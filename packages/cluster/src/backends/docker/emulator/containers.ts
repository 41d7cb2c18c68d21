// Follows the engine's containers, and tells which machine each one on the cluster's network belongs to.
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";
import type { Member } from "../../../network/emulator.ts";
import type { Endpoint } from "../../../network/probe.ts";
import { AGENT_LABEL } from "../../../tasks/container-tasks.ts";
import { COMPOSE_LABELS, ENGINE_SOCKET, joinedMachine, type Settings } from "./protocol.ts";

interface Container {
  readonly Name: string;
  readonly State: { readonly Pid: number };
  readonly Config: { readonly Labels: Readonly<Record<string, string>> | null };
  readonly HostConfig: { readonly NetworkMode: string };
  readonly NetworkSettings: {
    readonly Networks: Readonly<Record<string, { IPAddress: string; MacAddress: string }>> | null;
  };
}

const EVENTS = { type: ["container", "network"], event: ["start", "die", "connect", "disconnect"] };

export class Containers {
  readonly #settings: Settings;
  readonly #known: ReadonlyMap<string, Settings["containers"][string]>;
  readonly #running = new Map<string, Container>();
  /** By container: the newest inspection under way. An older one may finish later. */
  readonly #newest = new Map<string, object>();

  constructor(settings: Settings) {
    this.#settings = settings;
    this.#known = new Map(Object.entries(settings.containers));
  }

  get members(): Member[] {
    return [...this.#running.values()].flatMap((container) => {
      const { IPAddress: address, MacAddress: mac = "" } = this.#endpointOf(container) ?? {};
      if (!address) return [];
      const { id, controlPorts } = this.#known.get(nameOf(container)) ?? { id: this.#machineOf(container) };
      const networks = container.Config.Labels?.[COMPOSE_LABELS.networks]?.split(",");
      return { id, controlPorts, address, mac, networks, namespace: namespaceOf(container) };
    });
  }

  /** Also those that are only on other networks. A container without an interface of its own has no MAC address. */
  get endpoints(): Endpoint[] {
    return [...this.#running.values()].flatMap((container) => {
      const own = this.#endpointOf(container);
      const mac = (own ?? Object.values(container.NetworkSettings.Networks ?? {})[0])?.MacAddress;
      const known = this.#known.get(nameOf(container));
      const id = known?.id ?? this.#machineOf(container);
      const name = known === undefined ? nameOf(container) : undefined;
      return mac ? { id, name, mac, address: own?.IPAddress, namespace: namespaceOf(container) } : [];
    });
  }

  get outsiders(): string[] {
    const hasOwnNetwork = ({ HostConfig }: Container): boolean => !/^(none$|container:)/.test(HostConfig.NetworkMode);
    const all = [...this.#running.values()];
    return all.filter((it) => this.#machineOf(it) && hasOwnNetwork(it) && !this.#endpointOf(it)).map(nameOf);
  }

  /** Resolves when the running containers are known. The process fails if the engine's events end. */
  async follow(onChange: () => void): Promise<void> {
    const events = createInterface({
      input: await fromEngine(`/events?filters=${encodeURIComponent(JSON.stringify(EVENTS))}`),
    });
    events.on("close", () => process.exit(1));
    events.on("line", (line) => {
      const { Type, Actor } = JSON.parse(line);
      void this.#inspect(Type === "network" ? Actor.Attributes.container : Actor.ID).then(onChange);
    });
    const listed = (await json(await fromEngine("/containers/json"))) as { Id: string }[];
    await Promise.all(listed.map(({ Id }) => this.#inspect(Id)));
  }

  async #inspect(id: string): Promise<void> {
    const inspection = {};
    this.#newest.set(id, inspection);
    const container = (await json(await fromEngine(`/containers/${id}/json`))) as Partial<Container>;
    if (this.#newest.get(id) !== inspection) return;
    this.#newest.delete(id);
    if (container.State?.Pid) this.#running.set(id, container as Container);
    else this.#running.delete(id);
  }

  #endpointOf({ NetworkSettings }: Container): { IPAddress: string; MacAddress: string } | undefined {
    return new Map(Object.entries(NetworkSettings.Networks ?? {})).get(this.#settings.network);
  }

  /** A docker task is on its node's machine. */
  #machineOf(container: Container): string | undefined {
    const labels = container.Config.Labels ?? {};
    const node = this.#known.get(labels[AGENT_LABEL] ?? "");
    return node?.id ?? joinedMachine(labels, this.#settings.network, nameOf(container));
  }
}

function namespaceOf({ State }: Container): string {
  return `/proc/${State.Pid}/ns/net`;
}

function nameOf({ Name }: Container): string {
  return Name.replace(/^\//, "");
}

async function fromEngine(path: string): Promise<IncomingMessage> {
  const [response] = await once(get({ socketPath: ENGINE_SOCKET, path }), "response");
  return response;
}
