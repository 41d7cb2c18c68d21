import { expect, test } from "vitest";
import { parseOperation } from "../../../faults/read-operation.ts";
import { processesTargeted, withMachines } from "../../../faults/targets.ts";
import { findLimits } from "./limits.ts";
import type { Model } from "./model.ts";
import { ownCopy } from "./own-copy.ts";
import { checkServices, placeServices } from "./read-project.ts";

const on = (...names: string[]) => ({ networks: Object.fromEntries(names.map((it) => [it, null])) });
const inRegion = (region: string, more = {}) => ({ labels: { "steppe.region": region }, ...on("default"), ...more });
const sharing = (network_mode: string) => ({ network_mode, networks: undefined });
const volume = (source: string, read_only = false) => ({ volumes: [{ type: "volume", source, read_only }] });
const bind = (source: string) => ({ volumes: [{ type: "bind", source }] });

function limitsOf(app: object, db: object = {}, rest: object = {}) {
  const model: Model = { services: { app: inRegion("us", app), db: inRegion("eu", db) }, ...rest };
  return findLimits(model, placeServices(model, {}));
}

test.each<[string, object, object?, object?]>([
  ["app has network_mode: host", sharing("host")],
  ["app shares its network_mode with db", sharing("service:db")],
  ["app shares its ipc with db", { ipc: "service:db" }],
  ["app shares its volumes_from with db", { volumes_from: ["db:ro"] }],
  ["app has volumes_from: container:other", { volumes_from: ["container:other:rw"] }],
  ["app has external_links", { external_links: ["other"] }],
  ["app is on the external network web", on("web"), {}, { networks: { web: { external: true } } }],
  ["app is on the macvlan network lan", on("lan"), {}, { networks: { lan: { driver: "macvlan" } } }],
  ["app is only on internal networks", on("back"), {}, { networks: { back: { internal: true } } }],
  ["app has a fixed address on default", { networks: { default: { ipv4_address: "10.0.0.2" } } }],
  ["app can write to data, which db in eu would see", volume("data"), volume("data", true)],
  [
    "db can write to /tmp, which app in us would see",
    { volumes: [{ type: "bind", source: "/tmp", read_only: true }] },
    bind("/tmp"),
  ],
])("a project is refused if %s", (reason, ...project) => {
  expect(limitsOf(...project).refusals).toEqual([expect.stringContaining(reason)]);
});

test.each<[string, object, object?]>([
  ["a volume that nobody writes", volume("data", true), volume("data", true)],
  ["a configuration file", bind(import.meta.filename), bind(import.meta.filename)],
  ["a volume within one region", volume("data"), inRegion("us", volume("data"))],
  ["no network", sharing("none")],
])("a project may have %s", (_, ...project) => expect(limitsOf(...project)).toEqual({ refusals: [], warnings: [] }));

test.each<[string, object, object?, object?]>([
  ["app has no region", { labels: {}, ...sharing("host") }],
  ["app can write to /tmp, which keeps its data", bind("/tmp")],
  ["app has the engine's socket", bind("/var/run/docker.sock")],
  ["app has a name for this machine", { extra_hosts: ["host.docker.internal=host-gateway"] }],
  ["app gets an empty volume", volume("data"), {}, { volumes: { data: { external: true } } }],
])("the user is told that %s", (text, ...project) => {
  expect(limitsOf(...project)).toEqual({ refusals: [], warnings: [expect.stringContaining(text)] });
});

test("the cluster's copy has none of the user's names, and publishes on loopback", () => {
  const ports = [
    { target: 80, published: "8080" },
    { target: 53, published: "53", host_ip: "0.0.0.0", protocol: "udp" },
  ];
  const app = inRegion("us", { container_name: "shop", ports, restart: "always", ...volume("data") });
  const model = { name: "shop", services: { app }, volumes: { data: { name: "shop_data", external: true } } };
  const services = placeServices(model, { app: "eu" }).map((it) => ({
    ...it,
    published: [{ wanted: 8080, actual: 12_000 }],
  }));
  const copy = ownCopy(model, services, { name: "copy", network: "net", address: (n) => `10.0.0.${n + 5}` });
  expect(JSON.parse(JSON.stringify(copy))).toEqual({
    name: "copy",
    networks: { default: { name: "net", external: true } },
    volumes: { data: {} },
    services: {
      app: {
        restart: "always",
        ...volume("data"),
        labels: { "steppe.cluster": "net", "steppe.region": "eu", "steppe.compose.machine": "eu/service:app" },
        extra_hosts: ["app:10.0.0.5", "shop:10.0.0.5"],
        networks: { default: { aliases: ["shop"], ipv4_address: "10.0.0.5" } },
        ports: [{ target: 80, published: "12000", host_ip: "127.0.0.1" }, ports[1]],
      },
    },
  });
});

test.each<[string, Model["services"], Record<string, string>?]>([
  ["no Compose service has a region. To put app under the faults", { app: {} }],
  ["no Compose service has a region", { app: inRegion("us") }, { app: "" }],
  ["unknown service ap: expected one of app", { app: {} }, { ap: "us" }],
  ["the service app is in the unknown region mars", { app: inRegion("mars") }],
  ["eu-api is the name of a region or of one of its processes", { "eu-api": inRegion("us") }],
  ['the label steppe.port of app must be a port, got "http"', { app: { labels: { "steppe.port": "http" } } }],
])("placing is rejected with: %s", (message, services, regions = {}) => {
  expect(() => checkServices(placeServices({ services }, regions), ["us", "eu"])).toThrow(message);
});

const STORE = { "steppe.region": "eu", "steppe.service": "store" };
const SERVICES = placeServices(
  { services: { a: { labels: STORE, scale: 2 }, b: { labels: STORE }, sidecar: { network_mode: "service:b" } } },
  {},
);

test.each([
  ["crash a", "crash eu/service:a"],
  ["crash sidecar", "crash eu/service:b"],
  ["partition service:a -from b", "partition eu/service:a -from eu/service:b"],
  ["freeze eu/service:a/2", "freeze eu/service:a/2"],
])("%s is %s", (written, meant) => {
  expect(withMachines(parseOperation(written), SERVICES)).toEqual(parseOperation(meant));
  expect(processesTargeted([], parseOperation(written), SERVICES)).toEqual([]);
});

test.each([
  ["crash store", "store stands for several services: name one of a, b"],
  [
    "cut a",
    "cut does not apply to a Compose service: use crash, freeze, power-loss, corrupt, sync, partition, degrade, restart, or resume",
  ],
  ["crash eu/service:a/3", "unknown"],
])("%s is rejected", (written, message) => {
  expect(() => processesTargeted([], parseOperation(written), SERVICES)).toThrow(message);
});
