// The user's own commands in a chaos run, while the user's own project runs and holds its published port, and then is stopped.
import { once } from "node:events";
import { mkdirSync, mkdtempSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type ChaosResult, runChaos, type Scenario } from "@steppe/chaos";
import { ContainerCluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from "vitest";
import { Programs } from "../../packages/chaos/src/target/programs.ts";
import { Services } from "../../packages/chaos/src/target/services.ts";
import { composeCommand } from "./compose.ts";
import { composeIn, prepareCompose, REDIS_IMAGE } from "./compose-projects.ts";
import { docker } from "./sleepers.ts";
import { userData } from "./user-data.ts";

const PORT = 16_379;
const PROJECT = {
  name: "shop",
  services: {
    db: {
      image: REDIS_IMAGE,
      container_name: "shop-db",
      command: "redis-server --protected-mode no --appendonly yes --appendfsync always --dir /data",
      environment: { GREETING: "hello", API_TOKEN: "a-$$ecret-token" },
      ports: [`${PORT}:6379`, "6379"],
      volumes: ["./data:/data", "cache:/cache"],
      labels: { "steppe.region": "eu" },
    },
  },
  volumes: { cache: { name: "shop-cache" } },
};
const PROBE = { url: `tcp://0.0.0.0:${PORT}`, maxOutageMs: Infinity };
const [CONTAINER, VOLUME, NETWORK] = ["shop-db is a container", "shop-cache is a volume", "shop_default is a network"];
/** Commands, and why they are refused. No two neighbours have the same reason. */
const REFUSED: readonly (readonly [command: string, reason: string])[] = [
  ["docker exec shop-db redis-cli flushall", "use $STEPPE_CONTAINER_DB"],
  ["docker run --rm -v shop-cache:/d IMAGE rm /d/row", VOLUME],
  ["docker run --rm --volumes-from shop-db IMAGE rm /cache/row", CONTAINER],
  ["docker run --rm --mount src=shop-cache,dst=/d IMAGE rm /d/row", VOLUME],
  ["docker run --rm --network container:shop-db IMAGE redis-cli flushall", CONTAINER],
  ["docker run --rm --network shop_default IMAGE redis-cli -h db flushall", NETWORK],
  ["docker network connect bridge shop-db", CONTAINER],
  ["docker network disconnect shop_default shop-db", NETWORK],
  ["docker rm -f $(docker ps -aqf name=shop-db | cut -c1-6)", CONTAINER],
  ["docker network rm $(docker network ls -qf name=shop_default)", NETWORK],
  ["docker volume rm -f shop-cache", VOLUME],
  ["docker volume rm unrelated", "the volume unrelated belongs neither to the cluster nor to a command"],
  ["docker volume prune -f", "POST /volumes/prune"],
  ["docker system prune -f", "POST /containers/prune"],
  ["docker rmi -f IMAGE", "DELETE /images/"],
  ['docker run --rm -v "$PWD:/d" IMAGE rm /d/smoke.sh', "a writable mount of /"],
  ['docker volume create -o type=none -o o=bind -o "device=$PWD" mine', "may hold your own files"],
  ['COMPOSE run --rm -v "$PWD/data:/d" db rm -r /d/appendonlydir', "a writable mount of /"],
  ['docker run --rm -v "$PWD/missing:/d:ro" IMAGE true', "with a mount of /"],
  ["docker run --rm --privileged IMAGE true", "Privileged=true"],
  ["docker run --rm --pid host IMAGE true", "PidMode=host"],
  ["docker run --rm --pid container:shop-db IMAGE kill 1", CONTAINER],
  ["docker run --rm --cap-add SYS_ADMIN IMAGE true", "CapAdd=SYS_ADMIN"],
  ["COMPOSE -p shop down --volumes", "shop is your own Compose project"],
  ["COMPOSE -f compose.yaml up -d db", "without -f"],
  ["COMPOSE up -d --force-recreate db", "cannot be replaced"],
];

let dir: string;
let cluster: ContainerCluster;
let report: string;
let before: Record<string, string>;

const run = (scenario: Scenario): Promise<ChaosResult> =>
  runChaos(cluster, { durationMs: 500, allowHostCommands: true, ...scenario }, { report });

/** Runs the command as a step would. */
async function runOnHost(text: string): Promise<{ output: string; refusals: string[] }> {
  const refusals: string[] = [];
  const programs = new Programs(cluster, (it) => refusals.push(it));
  onTestFinished(() => programs.close());
  const command = text.replaceAll("COMPOSE", composeCommand().join(" ")).replaceAll("IMAGE", REDIS_IMAGE);
  const output = await programs.run(command, { dir }, {}, AbortSignal.timeout(120_000), { wantsOutput: true });
  return { output, refusals };
}

async function expectRefusals(): Promise<void> {
  // Compose makes some requests twice, and prints some errors twice.
  const script = REFUSED.map(([it]) => `${it} 2>&1 | grep -o 'from daemon' | uniq`).join("\n");
  const { output, refusals } = await runOnHost(script);
  expect(refusals.filter((it, n) => it !== refusals[n - 1])).toEqual(
    REFUSED.map(([, reason]) => expect.stringContaining(reason)),
  );
  expect(output).toBe("from daemon\n".repeat(REFUSED.length));
}

beforeAll(async () => {
  prepareCompose();
  dir = mkdtempSync(join(tmpdir(), "steppe-compose-"));
  report = mkdtempSync(join(tmpdir(), "steppe-report-"));
  mkdirSync(join(dir, "data"));
  writeFileSync(join(dir, "smoke.sh"), `redis-cli -u redis://localhost:${PORT} incr "$\{KEY:-orders}"\n`);
  writeFileSync(join(dir, "compose.yaml"), JSON.stringify(PROJECT));
  composeIn(dir, "up", "--detach");
  await eventually(() => expect(docker("exec", "shop-db", "redis-cli", "set", "own", "1")).toBe("OK"));
  docker("exec", "shop-db", "touch", "/cache/row");
  docker("volume", "create", "unrelated");
  before = await userData(dir);
  cluster = await ContainerCluster.start({ compose: dir, regions: ["eu"], natsNodes: 0, clients: 0, tls: false });
});
afterEach(async () => expect(await userData(dir)).toEqual(before));
afterAll(async () => {
  await cluster?.close();
  composeIn(dir, "down", "--timeout=0", "--volumes");
  docker("volume", "rm", "unrelated");
  for (const it of [dir, report]) removeTreeSync(it);
});

test("docker compose, the variables and `inside` all reach the copy", async () => {
  const compose = composeCommand().join(" ");
  const atEnd = (command: string, more = {}) => ({ atMs: Infinity, withinMs: 60_000, command, dir, ...more });
  const result = await run({
    probes: [PROBE],
    steps: [
      { atMs: 0, command: `redis-cli -h localhost -p $STEPPE_PORT_${PORT} set by-port 1` },
      { atMs: 0, command: "echo 1 | docker exec -i $STEPPE_CONTAINER_DB redis-cli -x set by-name" },
      { atMs: 0, command: `${compose} run --rm -T db sh -c 'redis-cli -h db set "$API_TOKEN" 1'`, dir },
      { atMs: 0, command: "redis-cli set inside $GREETING", undo: "redis-cli set undone 1", inside: "db", forMs: 50 },
      { atMs: 100, command: `${compose} -f compose.yaml stop db`, undo: `${compose} up -d db`, dir, forMs: 200 },
    ],
    checks: [
      { atMs: 200, probe: PROBE.url, passes: false },
      atEnd(`${compose} exec -T db redis-cli exists by-port by-name 'a-$ecret-token' undone | grep -qx 4`),
      atEnd("test $(redis-cli get inside) = hello", { inside: "db" }),
    ],
  });

  expect(result.verdict, result.error ?? JSON.stringify(result.expectations)).toBe("passed");
  expect(result.containers?.map(({ name }) => name)).toEqual(["db-1"]);
});

test("a workload may run inside a service, or call docker compose", async () => {
  const set = (name: string, client: string) =>
    ({
      name,
      model: "set",
      write: `${client} -e sadd ${name} $STEPPE_VALUE`,
      read: `${client} -e smembers ${name}`,
      timeoutMs: 60_000,
    }) as const;
  const result = await run({
    durationMs: 2_000,
    workloads: [
      { ...set("a", "redis-cli"), inside: "db" },
      { ...set("b", `${composeCommand().join(" ")} exec -T db redis-cli`), onHost: true },
    ],
    checks: [{ atMs: 1_000, withinMs: 60_000, inside: "db", command: "test $(redis-cli scard b) -gt 3" }],
  });
  expect(result.verdict, result.error).toBe("passed");
});

test("the services of jobs are listed for containers, and a failed list is not called empty", async () => {
  const services = new Services(cluster, [], AbortSignal.abort());
  for (const service of ["web", "web/.."])
    await services.instances({ service, namespace: "default", isForContainers: true });

  expect(services.absenceOf("web")).toBe("no instance of web is registered");
  expect(services.absenceOf("web/..")).toMatch(/^cannot list web\/.. in eu: .*returned 4/);
});

test("a run cannot pass once Docker has refused a step, even one that ignores the error", async () => {
  const { verdict, error } = await run({ steps: [{ atMs: 0, command: "docker stop shop-db || true" }] });
  expect(verdict).toBe("error");
  expect(error).toContain("shop-db is a container of your own Compose project");
});

test("commands may use the copy, and what they have created themselves", async () => {
  const script = `set -e
    COMPOSE restart -t 0 db
    COMPOSE logs db | grep -q Ready
    docker cp smoke.sh $STEPPE_CONTAINER_DB:/cache/
    docker network create mine >/dev/null
    docker run -d --name mine -v mine:/m -v "$PWD:/own:ro" --volumes-from $STEPPE_CONTAINER_DB IMAGE sleep 99 >/dev/null
    docker network connect mine mine
    docker exec mine cmp /own/smoke.sh /cache/smoke.sh
    echo through | docker run --rm -i --init -m 64m --cap-add NET_ADMIN --network container:mine IMAGE cat
    docker rm -fv mine; docker volume rm mine; docker network rm mine`;
  expect(await runOnHost(script)).toEqual({ output: "through\nmine\nmine\nmine\n", refusals: [] });
});

test("what could change the user's running project is refused", expectRefusals);

test("a script or a function that would write to the user's own project is refused", async () => {
  const probes = [{ command: "sh smoke.sh", dir }];
  await expect(run({ probes, allowHostCommands: false })).rejects.toThrow("-allow-host-commands");

  const order = () => once(connect(PORT, "localhost").end("INCR orders\r\n"), "data");
  expect(await run({ probes: [{ run: order }] })).toMatchObject({
    verdict: "error",
    error: expect.stringContaining(`a function connected to port ${PORT}`),
  });
});

test("a probe of a port that Docker chose for the user's own project is refused", async () => {
  const ports = docker("port", "shop-db").match(/\d+$/gm) ?? [];
  const url = `tcp://localhost:${ports.find((it) => it !== `${PORT}`)}`;
  await expect(run({ probes: [url] })).rejects.toThrow("belongs to shop-db of your own Compose project");
});

test("each spelling of this machine in a URL means the copy", async () => {
  const hosts = ["localhost", "0.0.0.0", "[::1]", "shop.localhost", "127.1"];
  const probes = hosts.map((host) => ({ ...PROBE, url: `tcp://${host}:${PORT}` }));
  const result = await run({
    probes,
    steps: [{ atMs: 0, do: "crash db", forMs: 200 }],
    checks: probes.map(({ url }) => ({ atMs: 100, probe: url, passes: false })),
  });
  expect(result.verdict, result.error ?? JSON.stringify(result.expectations)).toBe("passed");
});

test("the same is refused while the user's project is stopped", async () => {
  composeIn(dir, "stop");
  before = await userData(dir);
  await expectRefusals();
});
