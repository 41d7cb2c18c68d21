// A Compose project with the features of real projects, in a `ContainerCluster`. The tests share it, in order.
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ContainerCluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, beforeAll, expect, test } from "vitest";
import { composeIn, everything, prepareCompose, REDIS_IMAGE } from "./compose-projects.ts";
import { docker } from "./sleepers.ts";

/** The user's own images, of the names that the project builds. */
const TAGS = ["steppe-test/base", "steppe-test/app", "steppe-test/app:1"];
/** `db` serves a file that has a line for each of its starts. Its health checks are rare, since each is a `docker exec`. */
const FILES = {
  ".env": "GREETING=hello\n",
  "compose.override.yaml": "services: { app: { labels: { steppe.region: us } } }\n",
  "compose.yaml": `
x-web: &web
  image: ${REDIS_IMAGE}
  init: true
  command: sh -c 'mkdir -p /data; echo "$$TEXT" >>/data/index.html; exec httpd -f -p 80 -h /data'
services:
  base: { image: steppe-test/base, build: base, scale: 0, labels: { steppe.region: us } }
  db:
    <<: *web
    container_name: users-db
    restart: always
    environment: { TEXT: "\${GREETING} $$5" }
    volumes: ["data:/data"]
    networks: { back: { aliases: [database] } }
    healthcheck: { test: "wget -qO- 127.0.0.1", interval: 3s }
  migrate:
    image: ${REDIS_IMAGE}
    command: wget -qO- db
    depends_on: { db: { condition: service_healthy } }
    networks: [back]
    labels: { steppe.region: eu }
  app:
    <<: *web
    image: steppe-test/app
    build: { context: app, tags: ["${TAGS[2]}"] }
    pull_policy: always
    depends_on: { migrate: { condition: service_completed_successfully } }
    networks: [front, back]
  proxy:
    <<: *web
    image: steppe-test/app:latest
    networks: [front]
    profiles: [edge]
    scale: 2
    labels: { steppe.region: us }
  tool: { <<: *web, networks: [back] }
  unused: { <<: *web, profiles: [other] }
networks: { front: {}, back: {} }
volumes: { data: { name: users-data } }
`,
};

const folder = mkdtempSync(join(tmpdir(), "steppe-compose-"));
let cluster: ContainerCluster;
let before: unknown;
/** The builds that are part of the image of `app`. */
let built: string[];

const write = (path: string, text: string) => writeFileSync(join(folder, path), text);
const engineState = () => [everything(), docker("inspect", "--format={{.Id}}", ...TAGS)];
const containerOf = (name: string) => `${cluster.networkName}-compose-${name}`;
const states = async () => (await cluster.composeContainers()).map(({ service, state }) => `${service} ${state}`);
const UP = ["app running", "db running", "migrate completed", "proxy running", "proxy running", "tool running"];

/** Fetches the host's page from inside a container. Returns undefined if the host does not respond. */
function get(from: string, host: string): string | undefined {
  const output = docker(
    "exec",
    containerOf(from),
    "sh",
    "-c",
    `timeout 1 wget -qO- ${host} 2>/dev/null || echo failed`,
  );
  return output === "failed" ? undefined : output;
}

/** Builds the user's own images, and then changes the code. */
function buildOldCode(): void {
  const writeCode = (text: string) => ["base", "app"].map((it) => write(`${it}/code`, `${text} ${it}\n`));
  for (const it of ["base", "app"]) mkdirSync(join(folder, it));
  // One build can start from another only since Docker 23, which has additional contexts.
  const hasContexts = Number.parseInt(docker("version", "--format={{.Server.Version}}"), 10) >= 23;
  built = hasContexts ? ["base", "app"] : ["app"];
  write("base/Dockerfile", `FROM ${REDIS_IMAGE}\nCOPY code /base\n`);
  write("app/Dockerfile", `FROM ${hasContexts ? "steppe-test/base" : REDIS_IMAGE}\nCOPY code /app\n`);
  writeCode("old");
  for (const it of ["base", "app"]) composeIn(folder, "build", it);
  writeCode("new");
}

beforeAll(async () => {
  prepareCompose();
  docker("volume", "create", "users-data");
  for (const [name, text] of Object.entries(FILES)) write(name, text);
  buildOldCode();
  before = engineState();
  cluster = await ContainerCluster.start({
    regions: ["us", "eu"],
    natsNodes: 0,
    clients: 0,
    tls: false,
    logFolder: false,
    folder: join(folder, "cluster"),
    compose: join(folder, "compose.yaml"),
    composeRegions: { db: "eu" },
    composeProfiles: ["edge"],
  });
});

afterAll(async () => {
  await cluster?.close();
  docker("volume", "rm", "users-data");
  docker("rmi", ...TAGS);
  removeTreeSync(folder);
});

test("Compose has read .env, the override, the profile and the dependencies", async () => {
  expect(await states()).toEqual(UP);
  expect(cluster.composeServices.map(({ name, region }) => `${name} ${region}`)).toEqual([
    "app us",
    "base us",
    "db eu",
    "migrate eu",
    "proxy us",
    "tool undefined",
  ]);
  expect(cluster.warnings).toEqual(["The Compose service tool has no region, so it is outside all faults."]);
  expect(["db", "database", "users-db"].map((host) => get("app-1", host))).toEqual(Array(3).fill("hello $5"));
});

test("all services that share a built image run the current code", () => {
  const code = ["app-1", "proxy-1", "proxy-2"].map((it) => docker("exec", containerOf(it), "cat", ...built));
  expect(code).toEqual(Array(3).fill(built.map((it) => `new ${it}`).join("\n")));
});

test("services without a common network do not reach each other", () => {
  expect([get("proxy-1", "app"), get("proxy-2", "db"), get("db-1", "proxy")]).toEqual(["", undefined, undefined]);
});

test("the cluster's containers and the services on a second network reach each other", async () => {
  const serve = "wget -qO- proxy && echo guest >/tmp/index.html && exec httpd -f -h /tmp";
  const { container } = await cluster.runContainer("guest", "--init", REDIS_IMAGE, "sh", "-c", serve);
  const address = docker(
    "inspect",
    `--format={{(index .NetworkSettings.Networks "${cluster.networkName}").IPAddress}}`,
    container,
  );
  await eventually(() => expect([get("proxy-1", "guest"), get("proxy-1", address)]).toEqual(["guest", "guest"]));
  expect(get("proxy-2", "eu-api:4646/v1/regions")).toBe('["eu","us"]');
  (await cluster.connect("proxy", 80)).destroy();
  docker("rm", "--force", container);
});

test("a partition of one service spares a service without a region, and leaves the networks apart", async () => {
  const { id, containers } = await cluster.apply("partition db");
  expect(containers).toEqual([containerOf("db-1")]);
  expect([get("app-1", "db"), get("tool-1", "db")]).toEqual([undefined, "hello $5"]);
  await cluster.undo(id);
  expect([get("app-1", "db"), get("proxy-1", "db")]).toEqual(["hello $5", undefined]);
});

test("a crashed service stays down despite its restart policy, and returns with its volume and address", async () => {
  const addresses = async () => (await cluster.composeContainers()).map(({ address }) => address);
  const earlier = await addresses();
  await cluster.crash("db");
  await cluster.freeze("service:proxy");
  expect(await states()).toEqual(UP.with(1, "db exited").with(3, "proxy paused").with(4, "proxy paused"));
  expect(docker("exec", containerOf("app-1"), "grep", "-w", "database", "/etc/hosts")).toContain(earlier[1]);
  await expect(cluster.resume("db")).rejects.toThrow("cannot resume eu/service:db: it is not frozen");

  await cluster.restart("db");
  await cluster.resume("proxy");

  expect([await states(), await addresses(), cluster.faults]).toEqual([UP, earlier, []]);
  await eventually(() => expect(get("app-1", "db")).toBe("hello $5\nhello $5"));
});

test("crashing a region stops its services, and undoing the crash does not repeat a migration", async () => {
  const migratedAt = () => docker("inspect", "--format={{.State.StartedAt}}", containerOf("migrate-1"));
  const earlier = migratedAt();
  const { id } = await cluster.apply("crash eu");
  expect(await states()).toEqual(UP.with(1, "db exited"));
  await cluster.undo(id);
  expect([await states(), migratedAt()]).toEqual([UP, earlier]);
});

test.each([
  ["crash tool", "the service tool has no region"],
  ["crash migrate", "it has no running container"],
  ["kill db", "kill does not apply to a Compose service"],
  ["crash dv", "unknown region or service dv: expected one of us, eu, app, base, db, migrate, proxy, tool"],
])("%s is rejected", (operation, reason) => expect(cluster.apply(operation)).rejects.toThrow(reason));

test("a suspended cluster resumes its services with their data", async () => {
  await cluster.suspend();
  expect(docker("ps", "--quiet", `--filter=name=${cluster.networkName}`)).toBe("");
  cluster = await ContainerCluster.restore(cluster.folder, cluster.state(), { logFolder: false });
  expect(await states()).toEqual(UP);
  expect([get("app-1", "db")?.split("\n").length, get("proxy-1", "db")]).toEqual([4, undefined]);
});

test("closing the cluster under a fault leaves the engine and the user's images and volume as they were", async () => {
  await cluster.crash("eu");
  await cluster.close();
  expect(engineState()).toEqual(before);
  expect(docker("run", "--rm", "--volume=users-data:/data", REDIS_IMAGE, "ls", "/data")).toBe("");
});
