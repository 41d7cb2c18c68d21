// Consul's functions of templates, answered by Consul.
import { GoMap } from "@steppe/template";
import type { ConsulApi, HealthEntry } from "../consul/consul-api.ts";
import type { ConsulData, FoundService } from "./consul-functions.ts";
import type { Ask } from "./data-functions.ts";

export function consulData(consul: ConsulApi, ask: Ask): ConsulData {
  return {
    key: (text, waits) => {
      const [path, dc] = placed(text.replace(/^\/+/, ""));
      return ask(consul.key(path, dc), (value) => !waits || value !== undefined);
    },
    below: (text) => {
      const [prefix, dc] = placed(text);
      const folder = prefix === "" ? "" : `${prefix}/`;
      const pairs = (ask(consul.keys(folder, dc)) ?? []).filter(({ key }) => key !== folder && !key.endsWith("/"));
      return pairs.map(({ key, value }) => ({ Path: key, Key: key.slice(folder.length), Value: value }));
    },
    service: (text) => {
      const { name, statuses, ...place } = serviceAsked(text);
      const found = (ask(consul.service(name, place)) ?? []).map(serviceOf);
      const wanted = found.filter(({ Status }) => statuses.includes("any") || statuses.includes(Status));
      return place.near === "" ? wanted.sort((a, b) => (a.Node + a.ID < b.Node + b.ID ? -1 : 1)) : wanted;
    },
    services: (dc) =>
      Object.entries(ask(consul.services(dc)) ?? {})
        .map(([Name, Tags]) => ({ Name, Tags: Tags?.toSorted() ?? [] }))
        .sort((a, b) => (a.Name < b.Name ? -1 : 1)),
  };
}

/** `path[@datacenter]` */
function placed(text: string): readonly [path: string, dc: string] {
  const [, path = "", dc = ""] = /^(.*?)(?:@([^@/]+))?$/.exec(text.trim()) ?? [];
  return [path, dc];
}

/** `[tag.]name[@datacenter][~near][|status,…]`: those that pass, unless it says which. */
function serviceAsked(text: string) {
  const pattern = /^(?:([^.@~|]+)\.)?([^.@~|]+)(?:@([^~|]+))?(?:~([^|]+))?(?:\|(.+))?$/;
  const [, tag = "", name, dc = "", near = "", filter = "passing"] = pattern.exec(text.trim()) ?? [];
  if (name === undefined) throw new Error(`health.service: invalid format: ${JSON.stringify(text)}`);
  return { tag, name, dc, near, statuses: filter.split(",").map((it) => it.trim()) };
}

const WORST_FIRST = ["maintenance", "critical", "warning"];

function serviceOf({
  Node,
  Service,
  Checks,
}: HealthEntry): FoundService & { ID: string; Node: string; Status: string } {
  const statuses = Checks.map(({ CheckID, Status }) =>
    /^_(node|service)_maintenance/.test(CheckID) ? "maintenance" : Status,
  );
  const mapOf = (values: Readonly<Record<string, string>> | null | undefined) =>
    new GoMap(Object.entries(values ?? {}), { zero: "" });
  return {
    ID: Service.ID,
    Name: Service.Service,
    Address: Service.Address || Node.Address,
    Port: BigInt(Service.Port ?? 0),
    Tags: Service.Tags ?? [],
    Node: Node.Node,
    NodeID: Node.ID ?? "",
    NodeAddress: Node.Address,
    NodeDatacenter: Node.Datacenter ?? "",
    NodeMeta: mapOf(Node.Meta),
    ServiceMeta: mapOf(Service.Meta),
    Status: WORST_FIRST.find((status) => statuses.includes(status)) ?? "passing",
    Checks: Checks.map(({ CheckID, Name, Status }) => ({ CheckID, Name, Status })),
  } as FoundService & { ID: string; Node: string; Status: string };
}
