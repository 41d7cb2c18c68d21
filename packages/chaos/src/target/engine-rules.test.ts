import type { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import { expect, test } from "vitest";
import type { Engine } from "./engine.ts";
import { EngineRules, Refusal } from "./engine-rules.ts";
import { PROJECT, SERVICE } from "./original-project.ts";

const CLUSTER = "steppe-1a2b";
const COPY = { name: `${CLUSTER}-compose`, file: "/cluster/compose.json", original: "shop" };
const GUARD = "/guard/docker.sock";
const MARK = { "steppe.created_by_command": "true" };
const OF_COPY = { [PROJECT]: COPY.name, [`${PROJECT}.config_files`]: COPY.file, [SERVICE]: "db" };
const OF_USER = { [PROJECT]: "shop" };

/** The engine's objects by their paths. The copy's one service has a writable mount and a capability. */
const OBJECTS: Readonly<Record<string, object>> = {
  "/containers/json": [{ Id: "copy-db" }],
  "/containers/copy-db/json": {
    Config: { Labels: OF_COPY },
    HostConfig: { Binds: ["/cluster/data:/data"], CapAdd: ["CAP_SYS_TIME"] },
  },
  "/containers/helper/json": { Config: { Labels: MARK } },
  "/containers/shop-db/json": { Name: "/shop-db", Config: { Labels: { ...OF_USER, [SERVICE]: "db" } } },
  "/containers/other/json": { Name: "/other", Config: { Labels: null } },
  "/volumes/scratch": { Labels: MARK },
  "/volumes/shop_data": { Labels: OF_USER },
  "/networks/copy": { Labels: { "steppe.cluster": CLUSTER } },
  "/networks/bridge": { Name: "bridge" },
  "/networks/shop_default": { Labels: OF_USER },
};

/** Resolves with the body to pass on, and with what the rules themselves have written to the engine. */
async function check(route: string, body: object = {}, headers: object = {}) {
  const writes: [string, object][] = [];
  const engine = (async (path: string, written?: object) => {
    if (written) writes.push([path, written]);
    return OBJECTS[path.replace(/\?.*/, "")];
  }) as Engine;
  const [method, url] = route.split(" ");
  const request = Object.assign(Readable.from([JSON.stringify(body)]), { method, url, headers });
  const rules = new EngineRules({ cluster: CLUSTER, copy: COPY, originals: ["shop"], socket: GUARD }, engine);
  const passed = await rules.check(request as unknown as IncomingMessage);
  return { body: passed && JSON.parse(passed), writes };
}

async function expectRefusal(checked: Promise<unknown>, reason: string): Promise<void> {
  await expect(checked).rejects.toThrow(reason);
  await expect(checked).rejects.toBeInstanceOf(Refusal);
}

const create = (HostConfig: object, more: object = {}) => check("POST /containers/create", { HostConfig, ...more });

test.each([
  "GET /v1.47/containers/json",
  "GET /containers/other/logs",
  "POST /v1.47/containers/copy-db/kill",
  "DELETE /containers/helper",
  "DELETE /containers/missing",
  "DELETE /volumes/scratch",
  "POST /images/create?fromImage=busybox",
  "POST /build",
])("%s passes unchanged", async (route) => {
  expect(await check(route)).toEqual({ body: undefined, writes: [] });
});

test.each<[route: string, reason: string, body?: object]>([
  ["POST /volumes/prune", "POST /volumes/prune may change more than the cluster"],
  ["DELETE /images/postgres", "may change more than the cluster"],
  ["POST /v1.47/containers/shop-db/stop", "$STEPPE_CONTAINER_DB or `docker compose exec db`"],
  ["GET /containers/shop%2Ddb/logs", "shop-db is a container of your own Compose project"],
  ["DELETE /volumes/shop_data", "shop_data is a volume of your own Compose project"],
  ["PUT /containers/other/archive", "the container other belongs neither to the cluster nor to a command"],
  [`GET /containers/json?filters={"label":["${PROJECT}=shop"]}`, "shop is your own Compose project"],
  ["POST /build?networkmode=shop_default", "is a network of your own"],
  ["POST /networks/copy/connect", "shop-db is a container of your own", { Container: "shop-db" }],
  ["POST /networks/shop_default/connect", "is a network of your own", { Container: "helper" }],
  ["POST /volumes/create", "shop is your own Compose project", { Name: "shop_cache" }],
  ["POST /networks/create", "shop is your own Compose project", { Labels: OF_USER }],
  ["POST /volumes/create", "a volume on /srv may hold your own files", { DriverOpts: { device: "/srv" } }],
])("%s is refused: %s", async (route, reason, body) => {
  await expectRefusal(check(route, body), reason);
});

test("only a stream may upgrade its connection", async () => {
  await expect(check("POST /containers/helper/attach", {}, { upgrade: "tcp" })).resolves.toBeDefined();
  await expectRefusal(check("GET /containers/json", {}, { upgrade: "tcp" }), "may change more than the cluster");
});

test.each([
  { NetworkMode: "bridge", Memory: 1e9, CapAdd: ["NET_ADMIN"], Privileged: false },
  { NetworkMode: "container:copy-db", VolumesFrom: ["helper:ro"] },
  { Binds: ["scratch:/data", `${import.meta.dirname}:/source:ro`, `${GUARD}:/var/run/docker.sock`] },
  { Binds: ["/cluster/data:/elsewhere"], CapAdd: ["SYS_TIME"] },
])("a container with %j is created, with the mark", async (HostConfig) => {
  expect(await create(HostConfig)).toEqual({ body: { HostConfig, Labels: MARK }, writes: [] });
});

test.each([
  [{ Privileged: true }, "Privileged=true could change your own data"],
  [{ PidMode: "host" }, "PidMode=host"],
  [{ CapAdd: ["SYS_ADMIN"] }, "CapAdd=SYS_ADMIN"],
  [{ Binds: [`${import.meta.dirname}:/source`] }, "a writable mount of"],
  [{ Binds: [`${import.meta.dirname}/missing:/source:ro`] }, "a mount of"],
  [{ Mounts: [{ Type: "bind", Source: "/var/run", ReadOnly: true }] }, "a mount of /var/run"],
  [
    { Mounts: [{ Type: "volume", VolumeOptions: { DriverConfig: { Options: { device: "/srv" } } } }] },
    "a volume on /srv",
  ],
  [{ Binds: ["shop_data:/data"] }, "is a volume of your own"],
  [{ Binds: ["shop_cache:/data"] }, "shop is your own Compose project"],
  [{ VolumesFrom: ["shop-db:ro"] }, "is a container of your own"],
  [{ PidMode: "container:other" }, "belongs neither"],
  [{ NetworkMode: "shop_default" }, "is a network of your own"],
])("a container with %j is refused", async (host, reason) => {
  await expectRefusal(create(host), reason);
});

test("a volume that Docker would create for a container gets the mark first", async () => {
  const { writes } = await create({ Binds: ["fresh:/data"] });
  expect(writes).toEqual([["/volumes/create", { Name: "fresh", Labels: MARK }]]);
});

test("the copy gets only one-off containers from its own file, without the service's address", async () => {
  const oneOff = { ...OF_COPY, "com.docker.compose.oneoff": "True" };
  const NetworkingConfig = { EndpointsConfig: { copy: { IPAMConfig: { IPv4Address: "10.0.0.2" } } } };
  const { body } = await create({}, { Labels: oneOff, NetworkingConfig });
  expect(body.NetworkingConfig).toEqual({ EndpointsConfig: { copy: {} } });
  await expectRefusal(create({}, { Labels: OF_COPY }), "cannot be replaced or scaled");
  const Labels = { ...oneOff, [`${PROJECT}.config_files`]: "compose.yaml" };
  await expectRefusal(create({}, { Labels }), "db would be created from compose.yaml");
});
