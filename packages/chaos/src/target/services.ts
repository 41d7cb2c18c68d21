// The instances of the services that commands and workloads name. The lists are kept up to date in the background, so
// that no operation waits for a server. While no server of a region responds, its last list stays: tasks outlive their
// control plane, and so do the addresses that their clients have.

import { once } from "node:events";
import { get } from "node:http";
import { addAbortSignal } from "node:stream";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import type { JobSpec } from "@steppe/cluster";
import { agentOf, callServer, onAnyServer, readRegion } from "@steppe/cluster/jobs";
import { orAborted } from "@steppe/concurrency";
import { joinAddress } from "@steppe/model/address";
import { messageOf } from "@steppe/model/text";
import { namespacesOf } from "../schema/job.ts";
import { composeInstances, composeServicesNamed, serviceNameIn } from "./compose.ts";
import { type ChaosTarget, regionNames, type TargetProcess } from "./target.ts";

export interface Instance {
  /** `host:port`. */
  readonly address: string;
  readonly host: string;
  readonly port: number;
  readonly region: string;
  /** Such as `eu/client-1`; undefined if that is not one of the cluster's processes. */
  readonly node: string | undefined;
  /** Its name in faults: its node, or its container of a Compose service. */
  readonly machine?: string | undefined;
  /** The `address` of every instance that was listed with this one, in the order of the regions. */
  readonly addresses: readonly string[];
}

type Listed = Omit<Instance, "addresses">;

export interface Lookup {
  /** `NAME`, or `NAME|passing` for the instances whose checks all pass. */
  readonly service: string;
  readonly namespace: string | undefined;
  /** A docker task has one address for this machine, and another for containers. */
  readonly isForContainers: boolean;
}

interface Registration {
  readonly Address: string;
  readonly Port: number;
  readonly NodeID: string;
}

const POLL_MS = 500;
const TIMEOUT_MS = 3_000;

export class Services {
  readonly #target: ChaosTarget;
  readonly #jobs: readonly JobSpec[];
  readonly #signal: AbortSignal;
  /** By lookup, and then by region. Compose has one list for all regions. */
  readonly #lists = new Map<string, Promise<Map<string, readonly Listed[]>>>();
  /** One for each lookup and region. */
  readonly #refreshes: (() => Promise<unknown>)[] = [];
  /** By service, and then by region: why its list has never been read. */
  readonly #unread = new Map<string, Map<string, string>>();
  /** The process of each node ID. */
  readonly #nodes = new Map<string, string | undefined>();

  constructor(target: ChaosTarget, jobs: readonly JobSpec[], signal: AbortSignal) {
    this.#target = target;
    this.#jobs = jobs;
    this.#signal = signal;
  }

  /** In the order of the regions. Only the first call for a lookup waits. */
  async instances(lookup: Lookup): Promise<Instance[]> {
    const key = JSON.stringify([lookup.service, lookup.namespace, lookup.isForContainers]);
    const lists = this.#lists.get(key) ?? this.#follow(lookup);
    this.#lists.set(key, lists);
    const listed = [...(await lists).values()].flat();
    const addresses = listed.map(({ address }) => address);
    return listed.map((it) => ({ ...it, addresses }));
  }

  /** Why `instances` has none of the service. */
  absenceOf(service: string): string {
    const [failure] = this.#unread.get(service)?.values() ?? [];
    return failure || `no instance of ${service} is registered`;
  }

  /** Brings the lists up to date now, for a caller that must not miss an instance. */
  async refresh(): Promise<void> {
    await Promise.all(this.#refreshes.map((it) => it()));
  }

  async #follow(lookup: Lookup): Promise<Map<string, readonly Listed[]>> {
    const services = composeServicesNamed(this.#target, serviceNameIn(lookup.service));
    const sources = services.length > 0 ? ["compose"] : regionNames(this.#target.parts);
    const lists = new Map<string, readonly Listed[]>(sources.map((it) => [it, []]));
    const read = (source: string): Promise<Listed[]> =>
      services.length > 0
        ? this.#listContainers(lookup)
        : onAnyServer(this.#target, source, (server) => this.#list(server, lookup));
    const unread = new Map(sources.map((it) => [it, ""]));
    this.#unread.set(lookup.service, unread);
    const refresh = (source: string): Promise<unknown> =>
      read(source).then(
        (instances) => {
          lists.set(source, instances);
          unread.delete(source);
        },
        (error) => {
          if (unread.has(source)) unread.set(source, `cannot list ${lookup.service} in ${source}: ${messageOf(error)}`);
        },
      );
    const poll = async (source: string): Promise<void> => {
      for (;;) await sleep(POLL_MS, undefined, { signal: this.#signal }).then(() => refresh(source));
    };
    await Promise.all(sources.map(refresh));
    // A Compose service with one container keeps its address.
    const isFixed = services.length > 0 && services.every((it) => it.replicas === 1) && !lookup.service.includes("|");
    for (const source of sources) {
      this.#refreshes.push(() => refresh(source));
      if (!isFixed) poll(source).catch(() => undefined);
    }
    return lists;
  }

  async #listContainers({ service }: Lookup): Promise<Listed[]> {
    const instances = await composeInstances(this.#target, serviceNameIn(service), service.includes("|"));
    const order = regionNames(this.#target.parts);
    return instances
      .flatMap(({ address: host, port, region, machine }) =>
        host === undefined || port === undefined
          ? []
          : { address: joinAddress(host, port), host, port, region, node: undefined, machine },
      )
      .sort((a, b) => order.indexOf(a.region) - order.indexOf(b.region));
  }

  async #list(server: TargetProcess, { service, namespace: given, isForContainers }: Lookup): Promise<Listed[]> {
    const { region } = server;
    const [id = "", passing] = service.split("|");
    // A stale read succeeds even while the region's log is down.
    const query = { stale: true, ...(passing !== undefined && { passing: true }) };
    const read = (namespace: string): Promise<readonly Registration[]> =>
      isForContainers
        ? this.#readAsContainer(server, `/v1/service/${id}`, { ...query, namespace })
        : callServer(this.#target, server, "GET /v1/service/{id}", { id, namespace, query });
    const listed = (await Promise.all(namespacesOf(this.#jobs, id, given).map(read))).flat();
    if (listed.some(({ NodeID }) => !this.#nodes.has(NodeID))) await this.#readNodes(region);
    return listed
      .map(({ Address: host, Port: port, NodeID }) => {
        const address = joinAddress(host, port);
        const node = this.#nodes.get(NodeID);
        return { address, host, port, region, node, machine: node };
      })
      .sort((a, b) => a.address.localeCompare(b.address));
  }

  async #readNodes(region: string): Promise<void> {
    for (const { ID, Name } of await readRegion(this.#target, region, "GET /v1/nodes", { query: { stale: true } }))
      this.#nodes.set(ID, agentOf(this.#target, Name)?.id);
  }

  /** Through the cluster's tunnel, whose far end is a container. */
  async #readAsContainer({ id }: TargetProcess, path: string, query: object): Promise<Registration[]> {
    const { token } = this.#target;
    // A server that has just lost power does not even refuse the connection.
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const host = id.replace("/", "-");
    const connected = this.#target
      .connect(host, 4646)
      .then((it) => addAbortSignal(signal, it).on("error", () => undefined));
    const socket = await orAborted(connected, signal);
    const url = `http://${host}${path}?${new URLSearchParams(Object.entries(query))}`;
    const sent = get(url, { headers: token ? { "x-nomad-token": token } : {}, createConnection: () => socket });
    const [response] = await once(sent, "response");
    if (response.statusCode !== 200) throw new Error(`${id} returned ${response.statusCode}`);
    return (await json(response)) as Registration[];
  }
}

/** Those in the region, or else all. */
export function nearest(instances: readonly Instance[], region: string | undefined): readonly Instance[] {
  const local = instances.filter((it) => it.region === region);
  return local.length > 0 ? local : instances;
}

/** The variables that tell a command its instance, and the others. They are empty if there is none. */
export function instanceVariables(instance: Instance | undefined): NodeJS.ProcessEnv {
  return {
    STEPPE_ADDR: instance?.address ?? "",
    STEPPE_ADDRS: instance?.addresses.join(",") ?? "",
    STEPPE_HOST: instance?.host ?? "",
    STEPPE_PORT: `${instance?.port ?? ""}`,
  };
}
