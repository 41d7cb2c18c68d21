import { expect, test } from "vitest";
import { parseOperation } from "../../../faults/read-operation.ts";
import { processesTargeted, withMachines } from "../../../faults/targets.ts";
import { findLimits, rejectHostAccess } from "./limits.ts";
import { allReplicas, type Model } from "./model.ts";
import { formatModel, parseModel } from "./model-text.ts";
import { pinnedHosts } from "./names.ts";
import { type Network, planNetworks } from "./networks.ts";
import { describeCopy, ownCopy } from "./own-copy.ts";
import { checkServices, placeServices } from "./read-project.ts";

const on = (...names: string[]) => ({ networks: Object.fromEntries(names.map((it) => [it, null])) });
const inRegion = (region: string, more = {}) => ({ labels: { "steppe.region": region }, ...on("default"), ...more });
const sharing = (network_mode: string) => ({ network_mode, networks: undefined });
const volume = (source: string, read_only = false) => ({ volumes: [{ type: "volume", source, read_only }] });
const bind = (source: string, read_only = false) => ({ volumes: [{ type: "bind", source, read_only }] });
const DISGUISED = { volumes: { data: { driver_opts: { type: "none", o: "bind", device: "/shop/data" } } } };

function limitsOf(app: object, db: object = {}, rest: object = {}, sharesEngine = false) {
  const model: Model = { services: { app: inRegion("us", app), db: inRegion("eu", db) }, ...rest };
  return findLimits(model, placeServices(model, {}), sharesEngine);
}

/** The nth network is 10.0.n.0/24, and its members count from 1. */
function networksOf(model: Model): Network[] {
  return planNetworks(model).map((plan, n) => ({
    ...plan,
    copyName: `copy_${plan.key}`,
    addresses: new Map(plan.members.map(({ id }, m) => [id, `10.0.${n}.${m + 1}`])),
  }));
}

test.each<[string, object, object?, object?]>([
  ["app has network_mode: host", sharing("host")],
  ["app has a provider", { provider: { type: "cloud" } }],
  ["app has the engine's socket", bind("/var/run/docker.sock", true)],
  ["app has the engine's socket", bind("/var/run")],
  ["app has the engine's socket", { use_api_socket: true }],
  ["configure a Traefik with flags", { image: "traefik", ...bind("/run/podman/podman.sock") }],
  ["app shares its network_mode with db", sharing("service:db")],
  ["app shares its ipc with db", { ipc: "service:db" }],
  ["app shares its volumes_from with db", { volumes_from: ["db:ro"] }],
  ["app has volumes_from: container:other", { volumes_from: ["container:other:rw"] }],
  ["app can write to data, which db in eu would see", volume("data"), volume("data", true)],
  ["give each region a volume of its own", volume("data", true), volume("data")],
])("a project is refused with: %s", (reason, ...project) => {
  expect(limitsOf(...project).refusals).toEqual([expect.stringContaining(reason)]);
});

test.each<[string, object, object?, object?]>([
  ["a volume that nobody writes", volume("data", true), volume("data", true)],
  ["a directory of the user's in two regions", volume("data"), bind("/shop/data"), DISGUISED],
  ["a volume within one region", volume("data"), inRegion("us", volume("data"))],
  ["a Traefik with flags", { command: ["--providers.docker"], ...bind("/var/run/docker.sock") }],
  ["no network", sharing("none")],
  ["only an internal network", on("back"), {}, { networks: { back: { internal: true } } }],
  ["a fixed address", { networks: { default: { ipv4_address: "10.0.0.2" } } }],
])("a project may have %s", (_, ...project) => expect(limitsOf(...project)).toEqual({ refusals: [], warnings: [] }));

test.each<[string, object, object?, object?, boolean?]>([
  ["app has no region", { labels: {}, ...sharing("host") }],
  ["app has a name for this machine", { extra_hosts: ["host.docker.internal=host-gateway"] }],
  ["app gets an empty volume", volume("data"), {}, { volumes: { data: { external: true } } }],
  ["in place of your rexray volume", volume("data"), {}, { volumes: { data: { driver: "rexray" } } }],
  [
    "external volume data. It shares that volume with db.",
    { volumes: [...volume("data", true).volumes, ...volume("data", true).volumes] },
    volume("data", true),
    { volumes: { data: { external: true } } },
  ],
  ["app has the engine's socket", { use_api_socket: true }, {}, {}, true],
  ["app uses models", { models: { llm: null } }],
  ["app has links", { links: ["db:old"] }],
  ["app loses its external_links", { external_links: ["other"] }],
  ['did you mean "steppe.service"?', { labels: { "steppe.region": "us", "steppe.services": "store" } }],
])("the user is warned: %s", (text, ...project) => {
  expect(limitsOf(...project)).toEqual({ refusals: [], warnings: [expect.stringContaining(text)] });
});

test.each<[string, object]>([
  ["in place of your external one", { external: true }],
  ["in place of your macvlan one", { driver: "macvlan", ipam: { config: [{ subnet: "192.168.1.0/24" }] } }],
  ["has no IPv6", { enable_ipv6: true, ipam: { config: [{ subnet: "fd00::/64" }] } }],
  ["has another interface name than br-shop", { driver_opts: { "com.docker.network.bridge.name": "br-shop" } }],
])("a network with unsupported settings becomes a plain bridge: %s", (text, web) => {
  expect(planNetworks({ services: { app: on("web") }, networks: { web } })).toMatchObject([
    { isOfCluster: true, pool: undefined, differences: [expect.stringContaining(text)] },
  ]);
});

test.each<object>([
  sharing("host"),
  { extra_hosts: ["laptop=host-gateway"] },
  { environment: { DB: "host.docker.internal:5432" } },
])("a service with %j is refused only while a port has moved", (app) => {
  const moved = [{ target: 5432, published: "5432" }];
  expect(() => rejectHostAccess({ services: { db: {}, app } }, moved)).toThrow(/port 5432 is in use.* service app/);
  expect(() => rejectHostAccess({ services: { db: {}, app } }, [])).not.toThrow();
  expect(() => rejectHostAccess({ services: { db: {} } }, moved)).not.toThrow();
});

test("the output of docker compose config is converted to valid Compose input", () => {
  const printed = `services:
  app:
    build: { ssh: ["k: /shop/key", default], ulimits: { core: {} } }
    depends_on: { debug: { required: false }, vpn: { required: true } }
    network_mode: container:tunnel
    volumes_from: ["container:tunnel:ro", "container:other"]
    working_dir: /a$$b
    environment: { COMMIT: 123e4567, WALLET: 0x742d35Cc6634C0532925a3b8 }
    cpus: 0.5
    models: { llm: null }
    ulimits: { core: {}, nofile: { hard: 5 }, nproc: 9 }
    blkio_config: { weight: 10, device_read_bps: [{ Path: /dev/sda, Rate: "1" }] }
    memswap_limit: "-1"
  vpn: { container_name: tunnel }`;
  const model = parseModel(printed, "yaml");
  expect(model.services.app).toEqual({
    build: { ssh: ["k=/shop/key", "default"], ulimits: { core: { soft: 0, hard: 0 } } },
    depends_on: { vpn: { required: true } },
    network_mode: "service:vpn",
    volumes_from: ["vpn:ro", "container:other"],
    working_dir: "/a$b",
    environment: { COMMIT: "123e4567", WALLET: "0x742d35Cc6634C0532925a3b8" },
    cpus: 0.5,
    models: { llm: {} },
    ulimits: { core: { soft: 0, hard: 0 }, nofile: { soft: 0, hard: 5 }, nproc: 9 },
    blkio_config: { weight: 10, device_read_bps: [{ path: "/dev/sda", rate: "1" }] },
    memswap_limit: -1,
  });
  expect(formatModel(model)).toContain('"/a$$b"');
});

test("only unambiguous names of other containers are pinned, to the address on Docker's preferred network", () => {
  const model: Model = {
    name: "shop",
    networks: { a: { name: "a", internal: true }, b: { name: "b" }, c: { name: "c" } },
    services: {
      app: { ...on("a", "b"), links: ["pool:linked"], extra_hosts: ["own=10.9.9.9"] },
      db: { networks: { a: { aliases: ["store", "linked", "own"] }, b: null, c: { aliases: ["far"] } } },
      pool: { networks: { b: { aliases: ["store"] } }, scale: 2 },
    },
  };
  const [app] = allReplicas(model);
  const pinned = app && pinnedHosts(app, networksOf(model), model, () => true);
  expect(pinned?.filter((it) => !/\.[ab]:/.test(it))).toEqual([
    "db:10.0.0.2",
    "shop-db-1:10.0.0.2",
    "shop-pool-1:10.0.0.3",
    "shop-pool-2:10.0.0.4",
  ]);
  expect(pinned).toContain("db.a:10.0.2.2");
});

test("the cluster's copy shares no Docker names with the user's project, and publishes ports on loopback", () => {
  const [web, dns] = [
    { target: 80, published: "8080" },
    { target: 53, published: "53", host_ip: "0.0.0.0", protocol: "udp" },
  ];
  const app = inRegion("us", { container_name: "front", ports: [web, dns], restart: "always", ...volume("data") });
  const model = { name: "shop", services: { app }, volumes: { data: { name: "shop_data", external: true } } };
  const volumes = { names: new Map(), mounts: new Map(), files: [] };
  const site = { name: "copy", cluster: "net", networks: networksOf(model), volumes, pinsNames: true };
  const copy = ownCopy(
    model,
    placeServices(model, { app: "eu" }),
    { ...site, movedPorts: new Map([[web, 12_000]]) },
    1,
  );
  expect(describeCopy(model, "copy", false)).toBe(
    "The copy is the project copy, has new volumes, and publishes ports on 127.0.0.1",
  );
  expect(JSON.parse(formatModel(copy))).toEqual({
    name: "copy",
    networks: { default: { name: "copy_default", external: true } },
    volumes: { data: {} },
    services: {
      app: {
        restart: "always",
        ...volume("data"),
        deploy: { replicas: 1 },
        labels: { "steppe.cluster": "net", "steppe.region": "eu", "steppe.compose.machine": "eu/service:app" },
        extra_hosts: [],
        networks: {
          default: { aliases: ["front", "app.shop_default", "front.shop_default"], ipv4_address: "10.0.0.1" },
        },
        ports: [{ target: 80, published: "12000", host_ip: "127.0.0.1" }, dns],
      },
    },
  });
});

test("the default region applies to services that neither have a region nor inherit one through network_mode", () => {
  const services = { app: {}, db: inRegion("eu"), sidecar: { network_mode: "service:db" }, tool: {} };
  const placed = placeServices({ services }, { "*": "us", tool: "" });
  expect(placed.map(({ region }) => region)).toEqual(["us", "eu", "eu", undefined]);
});

test.each<[string, Model["services"], Record<string, string>?]>([
  ["no Compose service has a region. To put app under the faults", { app: {} }],
  ["no Compose service has a region", { app: inRegion("us") }, { app: "" }],
  ["unknown service ap: expected one of app", { app: {} }, { ap: "us" }],
  ["app is a service, not a region", { app: {} }, { "*": "app" }],
  ["the service app is in the unknown region mars", { app: inRegion("mars") }],
  ["has 1000000001 containers, but a cluster runs at most 1000: give app fewer", { db: {}, app: { scale: 1e9 } }],
  ["eu-api is the name of a region or of one of its processes", { "eu-api": inRegion("us") }],
  ['the label steppe.port of app must be a port, got "http"', { app: { labels: { "steppe.port": "http" } } }],
])("an invalid service placement is rejected with: %s", (message, services, regions = {}) => {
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
])("%s resolves to %s", (written, meant) => {
  expect(withMachines(parseOperation(written), SERVICES)).toEqual(parseOperation(meant));
  expect(processesTargeted([], parseOperation(written), SERVICES)).toEqual([]);
});

test.each([
  ["crash store", "store stands for several services: name one of a, b"],
  [
    "cut a",
    "cut does not apply to a Compose service: use stop, crash, freeze, fill-disk, slow-disk, fail-disk, power-loss, corrupt, sync, partition, degrade, restart, or resume",
  ],
  ["crash eu/service:a/3", "unknown"],
])("%s is rejected", (written, message) => {
  expect(() => processesTargeted([], parseOperation(written), SERVICES)).toThrow(message);
});
