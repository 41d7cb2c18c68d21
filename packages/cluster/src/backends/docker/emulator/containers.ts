// Follows the engine's containers, and tells which machine each one on the cluster's network belongs to.
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";
import type { Member } from "../../../network/emulator.ts";
import { AGENT_LABEL } from "../../../tasks/container-tasks.ts";
import { ENGINE_SOCKET, JOINED_LABELS, type Settings } from "./protocol.ts";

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
      return { id, controlPorts, address, mac, namespace: `/proc/${container.State.Pid}/ns/net` };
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

  /** A docker task is on its node's machine. A container that joined a region is a machine of its own, unless it names one. */
  #machineOf(container: Container): string | undefined {
    const labels = new Map(Object.entries(container.Config.Labels ?? {}));
    const region =
      labels.get(JOINED_LABELS.cluster) === this.#settings.network ? labels.get(JOINED_LABELS.region) : undefined;
    const joined = region && (labels.get(JOINED_LABELS.process) ?? `${region}/container:${nameOf(container)}`);
    return this.#known.get(labels.get(AGENT_LABEL) ?? "")?.id ?? joined;
  }
}

function nameOf({ Name }: Container): string {
  return Name.replace(/^\//, "");
}

async function fromEngine(path: string): Promise<IncomingMessage> {
  const [response] = await once(get({ socketPath: ENGINE_SOCKET, path }), "response");
  return response;
}
