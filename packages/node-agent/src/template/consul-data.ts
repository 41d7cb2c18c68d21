// The data behind the Consul template functions, read from a real Consul.
import { type Functions, GoMap } from "@steppe/template";
import { textOf } from "@steppe/template/functions";
import type { CatalogNode, ConsulApi, ConsulPlace, HealthEntry } from "../consul/consul-api.ts";
import type { ConsulData, FoundService } from "./consul-functions.ts";
import type { Ask } from "./data-functions.ts";

export function consulData(consul: ConsulApi, ask: Ask): ConsulData {
  return {
    key: (text, waits) => {
      const { name, place } = placed(text.replace(/^\/+/, ""));
      return ask(consul.key(name, place), (value) => !waits || value !== undefined);
    },
    below: (text, waits) => {
      const { name, place } = placed(text);
      const folder = name === "" ? "" : `${name}/`;
      const all = ask(consul.keys(folder, place), (found) => !waits || found.length > 0) ?? [];
      const pairs = all.filter(({ key }) => key !== folder && !key.endsWith("/"));
      return pairs.map(({ key, value }) => ({ Path: key, Key: key.slice(folder.length), Value: value }));
    },
    service: (text) => servicesOf(consul, ask, "service", text),
    services: (text) =>
      Object.entries(ask(consul.services(placed(text).place)) ?? {})
        .map(([Name, Tags]) => ({ Name, Tags: Tags?.toSorted() ?? [] }))
        .sort((a, b) => (a.Name < b.Name ? -1 : 1)),
  };
}

/** The template functions that are available only when Consul is configured. */
export function catalogFunctions(consul: ConsulApi, ask: Ask): Functions {
  const joined = (words: readonly unknown[], between = "") => words.map(textOf).join(between);
  return {
    caLeaf: (service) => ask(consul.leafCertificate(textOf(service))),
    caRoots: () => (ask(consul.roots()) ?? []).map(({ RootCert, ...root }) => ({ ...root, RootCertPEM: RootCert })),
    connect: (...words) => servicesOf(consul, ask, "connect", joined(words, "|")),
    datacenters: () => (ask(consul.datacenters()) ?? []).toSorted(),
    node: (...words) => {
      const { name, place } = placed(joined(words));
      const own = name || ask(consul.ownName());
      const found = own === undefined ? undefined : ask(consul.node(own, place));
      if (found === undefined) return undefined;
      const services = Object.values(found?.Services ?? {}).sort((a, b) =>
        a.Service + a.ID < b.Service + b.ID ? -1 : 1,
      );
      return {
        Node: found ? nodeOf(found.Node) : undefined,
        Services: services.map(({ ID, Service, Tags, Meta, Port, Address }) => {
          return { ID, Service, Tags: Tags?.toSorted() ?? [], Meta: mapOf(Meta), Port: BigInt(Port ?? 0), Address };
        }),
      };
    },
    nodes: (...words) => {
      const { place } = placed(joined(words));
      const nodes = (ask(consul.nodes(place)) ?? []).map(nodeOf);
      return place.near ? nodes : nodes.sort((a, b) => (a.Node < b.Node ? -1 : 1));
    },
    partitions: () => ask(consul.named("partitions")) ?? [],
    peerings: () => ask(consul.named("peerings")) ?? [],
  };
}

/** Parses `name[?ns=…&peer=…][@datacenter][~near]`. */
function placed(text: string): { readonly name: string; readonly place: ConsulPlace } {
  const [, name = "", search, dc, near] =
    /^(.*?)(?:\?([\w=&-]+))?(?:@([^@/~]+))?(?:~([\w.-]+))?$/.exec(text.trim()) ?? [];
  return {
    name,
    place: { ...Object.fromEntries(new URLSearchParams(search)), ...(dc && { dc }), ...(near && { near }) },
  };
}

/** Looks up `[tag.]name…[|status,…]`. The status defaults to "passing". A tag may contain dots. */
function servicesOf(consul: ConsulApi, ask: Ask, kind: "service" | "connect", text: string): FoundService[] {
  const [asked = "", filter = "passing"] = text.split("|");
  const { name: tagged, place } = placed(asked);
  const [, tag = "", name] = /^(?:(.+)\.)?([^.]+)$/.exec(tagged) ?? [];
  if (name === undefined) throw new Error(`health.service: invalid format: ${JSON.stringify(text)}`);
  const statuses = filter.split(",").map((it) => it.trim());
  const found = (ask(consul.service(name, { ...place, tag }, kind)) ?? []).map(serviceOf);
  const wanted = found.filter(({ Status }) => statuses.includes("any") || statuses.includes(Status));
  return place.near ? wanted : wanted.sort((a, b) => (a.Node + a.ID < b.Node + b.ID ? -1 : 1));
}

function mapOf(values: Readonly<Record<string, string>> | null | undefined): GoMap {
  return new GoMap(Object.entries(values ?? {}), { zero: "" });
}

function nodeOf({ ID, Node, Address, Datacenter, TaggedAddresses, Meta }: CatalogNode) {
  return {
    ID: ID ?? "",
    Node,
    Address,
    Datacenter: Datacenter ?? "",
    TaggedAddresses: mapOf(TaggedAddresses),
    Meta: mapOf(Meta),
  };
}

const WORST_FIRST = ["maintenance", "critical", "warning"];

function serviceOf({ Node, Service, Checks }: HealthEntry) {
  const statuses = Checks.map(({ CheckID, Status }) =>
    /^_(node|service)_maintenance/.test(CheckID) ? "maintenance" : Status,
  );
  const node = nodeOf(Node);
  const tagged = Object.entries(Service.TaggedAddresses ?? {});
  return {
    Node: node.Node,
    NodeID: node.ID,
    NodeAddress: node.Address,
    NodeDatacenter: node.Datacenter,
    NodeTaggedAddresses: node.TaggedAddresses,
    NodeMeta: node.Meta,
    ServiceMeta: mapOf(Service.Meta),
    Address: Service.Address || Node.Address,
    ServiceTaggedAddresses: new Map(tagged.map(([tag, it]) => [tag, { Address: it.Address, Port: BigInt(it.Port) }])),
    ID: Service.ID,
    Name: Service.Service,
    Tags: Service.Tags?.toSorted() ?? [],
    Checks,
    Status: WORST_FIRST.find((status) => statuses.includes(status)) ?? "passing",
    Port: BigInt(Service.Port ?? 0),
    Weights: { Passing: BigInt(Service.Weights?.Passing ?? 1), Warning: BigInt(Service.Weights?.Warning ?? 1) },
  };
}
