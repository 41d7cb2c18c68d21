// Which clients a workload has, on which nodes they run, and which of them reads each instance.

import { dataTypeOf } from "@steppe/checkers";
import type { Workload } from "../schema/scenario.ts";
import type { Place } from "../target/programs.ts";
import type { Instance } from "../target/services.ts";
import { type Client, createClient } from "./clients.ts";
import type { ClientContext } from "./context.ts";

export interface PlacedClient {
  /** Such as `eu#1`. */
  readonly name: string;
  readonly region: string;
  readonly place: Place;
  readonly client: Client;
}

/** A client, and the instance that it calls. There is no instance if the workload names no service. */
export interface Caller extends PlacedClient {
  readonly instance: Instance | undefined;
}

/** The total over all regions. Most bugs need operations that overlap, and those of isolation need several at once. */
const LONG_LIVED_CLIENTS_MIN = { set: 3, register: 3, lists: 10, role: 0 } as const;

export class Placement {
  /** The clients that write and read throughout the run. An `exclusive` workload has only readers. */
  readonly workers: readonly PlacedClient[];
  readonly #context: ClientContext;
  readonly #workload: Workload;
  readonly #regions: readonly string[];
  readonly #clients: PlacedClient[] = [];
  /** By address, or by region without a service. */
  readonly #readers = new Map<string, PlacedClient>();

  constructor(context: ClientContext, workload: Workload) {
    this.#context = context;
    this.#workload = workload;
    this.#regions = workload.regions ?? context.regions;
    const least = workload.client === undefined ? 0 : LONG_LIVED_CLIENTS_MIN[dataTypeOf(workload.model)];
    const share = Math.ceil(least / this.#regions.length);
    this.workers = (dataTypeOf(workload.model) === "role" ? [] : this.#regions).flatMap((region) => {
      const nodes = this.#nodesIn(region);
      return Array.from({ length: workload.clients ?? Math.max(nodes.length, share) }, (_, n) =>
        this.#add(region, nodes[n % nodes.length]),
      );
    });
  }

  /** Starts the containers that its clients need, if any. */
  async prepare(): Promise<void> {
    const { client, read } = this.#workload;
    if (typeof (client ?? read) !== "string") return;
    const nodes = this.#regions.flatMap((region) => this.#nodesIn(region));
    await Promise.all(nodes.map((from) => this.#context.programs.prepare(this.#placeOf(from))));
  }

  /** The standard error of each client that has written to it, by the client's name. */
  get errorOutputs(): [string, string][] {
    return this.#clients.flatMap(({ name, client: { stderr } }): [string, string][] =>
      stderr ? [[name, stderr]] : [],
    );
  }

  async instances(service = this.#workload.service): Promise<readonly Instance[]> {
    const { namespace } = this.#workload;
    const isForContainers = this.#context.target.containers !== undefined;
    return service === undefined ? [] : await this.#context.services.instances({ service, namespace, isForContainers });
  }

  /** A client of its own for each instance that is registered now. Without a service, one for each region. */
  async readers(): Promise<Caller[]> {
    const places = this.#workload.service === undefined ? this.#regions : await this.instances();
    const readers = new Map<string, Caller>();
    for (const place of places) {
      const instance = typeof place === "string" ? undefined : place;
      const [key, home] = typeof place === "string" ? [place, place] : [place.address, place.region];
      const region = this.#regions.includes(home) ? home : (this.#regions[0] ?? home);
      const taken = [...this.#readers.values()];
      const reader =
        this.#readers.get(key) ??
        this.workers.find((it) => it.region === region && !taken.includes(it)) ??
        // On the instance's own node, because one that is cut off may still claim a role.
        this.#add(region, region === home ? instance?.node : undefined);
      this.#readers.set(key, reader);
      readers.set(key, { ...reader, instance });
    }
    return [...readers.values()];
  }

  /** As `readers`. While no instance is registered, there is one caller, whose operations fail for that reason. */
  async callers(): Promise<Caller[]> {
    const readers = await this.readers();
    if (readers.length > 0) return readers;
    const [region = ""] = this.#regions;
    const client = createClient(this.#workload, { region }, this.#context);
    return [{ name: `${region}#1`, region, place: {}, client, instance: undefined }];
  }

  /** The region itself if it has no node agent. */
  #nodesIn(region: string): string[] {
    const nodes = this.#context.target.parts.filter((it) => it.region === region && it.role === "client");
    return nodes.length === 0 ? [region] : nodes.map(({ id }) => id);
  }

  #placeOf(from: string): Place {
    const { image, inside, dir, onHost } = this.#workload;
    const isOnHost = this.#context.target.containers !== undefined && onHost;
    return { from: isOnHost ? undefined : from, image, inside, dir };
  }

  #add(region: string, from: string = region): PlacedClient {
    const name = `${region}#${this.#clients.filter((it) => it.region === region).length + 1}`;
    const place = { ...this.#placeOf(from), region };
    const placed = { name, region, place, client: createClient(this.#workload, place, this.#context) };
    this.#clients.push(placed);
    return placed;
  }
}

/** Such as `10.77.2.4:6379 in eu`. Without a service, the region stands for its instance. */
export function instanceName({ region, instance }: Caller): string {
  return instance === undefined ? region : `${instance.address} in ${instance.region}`;
}
