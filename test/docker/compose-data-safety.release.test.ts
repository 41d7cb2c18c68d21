// A run leaves the directories that the user shares intact, however it ends.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { ContainerCluster, type ContainerOptions } from "@steppe/cluster";
import { steppeCommand } from "@steppe/cluster/internal";
import { eventually } from "@steppe/runtime/internal";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { steppeIn } from "../support/chaos-command.ts";
import {
  clientOfDb,
  expectCleanShutdown,
  FILL_UNLOGGED,
  HEALTHY_DB,
  newProject,
  POSTGRES_IMAGE,
} from "./compose-data.ts";
import { everything, prepareCompose } from "./compose-projects.ts";
import { buildPostgresImage } from "./postgres-image.ts";
import { docker } from "./sleepers.ts";

const FILL = `psql -X -h db -U postgres -c '${FILL_UNLOGGED}'`;
const SHARED = ["-compose", "compose.yaml", "-compose-mounts", "shared"];
const SHAPE = [...SHARED, "-regions", "us,eu", "-nats-nodes", "0", "-clients", "0"];
const RUN = ["chaos", "run", "-report", "out", ...SHAPE, "-probe", "tcp://db", "-max-outage", "unlimited"];
const READY = { healthcheck: { test: "test -f /tmp/ready", interval: "1s", start_period: "5m" } };
const FILLER = clientOfDb(`${FILL} && touch /tmp/ready && exec sleep 1000`, READY);
/** Takes longer to stop than Docker's default grace period, and needs its database until then. */
const SLOW_WORKER = clientOfDb(
  `trap "sleep 12; ${FILL} && echo done >/out/stopped; exit" USR1; touch /tmp/ready; sleep 1000 & wait`,
  { ...READY, volumes: ["./worker:/out"], stop_signal: "SIGUSR1", stop_grace_period: "5m" },
);

beforeAll(() => {
  prepareCompose();
  buildPostgresImage(POSTGRES_IMAGE);
});

const withDb = (app: object): string => newProject({ services: { app, db: HEALTHY_DB } });

async function start(compose: string, options: ContainerOptions = {}): Promise<ContainerCluster> {
  const shape = { regions: ["us", "eu"], natsNodes: 0, clients: 0, tls: false, logFolder: false } as const;
  const cluster = await ContainerCluster.start({ ...shape, compose, composeMounts: { "*": "shared" }, ...options });
  onTestFinished(() => cluster.close());
  return cluster;
}

/** Starts a long partition in a process group of its own, as a terminal does, and signals that group at these lines. */
async function signalAt(cwd: string, signal: NodeJS.Signals, ...lines: RegExp[]): Promise<number | null> {
  const [command = "", ...first] = await steppeCommand();
  const args = [...first, ...RUN, "-fault", "partition eu -at 0s -for 50m", "-duration", "1h"];
  const child = spawn(command, args, { cwd, detached: true, stdio: ["ignore", "ignore", "pipe"] });
  let stderr = "";
  child.stderr.on("data", (piece) => {
    stderr += piece;
    if (lines[0]?.test(stderr) && lines.shift()) process.kill(-(child.pid as number), signal);
  });
  const [code] = await once(child, "close");
  expect(lines, stderr).toEqual([]);
  return code;
}

test("after a run with a partition, the database needs no crash recovery", async () => {
  const folder = withDb(FILLER);
  const { code, stderr } = await steppeIn(folder, [...RUN, "-fault", "partition eu -at 0s -for 2s", "-duration", "4s"]);
  expect(code, stderr).toBe(0);
  await expectCleanShutdown(folder);
});

test("after Ctrl-C, even repeated, a worker gets its own signal and grace period, before its database", async () => {
  const folder = withDb(SLOW_WORKER);
  const before = everything();
  expect(await signalAt(folder, "SIGINT", /\ds +partition eu/, /Waiting for app-1, db-1 to stop/)).toBe(130);
  expect([readFileSync(join(folder, "worker/stopped"), "utf8"), everything()]).toEqual(["done\n", before]);
  await expectCleanShutdown(folder);
});

test("after a killed run, the watchdog heals the partition and stops the services in order", async () => {
  const folder = withDb(SLOW_WORKER);
  const before = everything();
  await signalAt(folder, "SIGKILL", /\ds +partition eu/);
  await eventually(() => expect(everything()).toEqual(before));
  await expectCleanShutdown(folder);
});

test.each([[[]], [["-keep"]]])(
  "cluster down %j waits for frozen and partitioned services, and says so",
  async (flags) => {
    const folder = withDb(SLOW_WORKER);
    onTestFinished(async () => void (await steppeIn(folder, ["cluster", "down"])));
    for (const args of [
      ["up", ...SHAPE],
      ["partition", "eu"],
      ["freeze", "db"],
    ])
      expect(await steppeIn(folder, ["cluster", ...args])).toMatchObject({ code: 0 });
    const { code, stderr } = await steppeIn(folder, ["cluster", "down", ...flags]);
    expect([code, stderr]).toEqual([0, expect.stringMatching(/^Waiting for app-1, db-1 to stop \(\d+ s\)$/m)]);
    await expectCleanShutdown(folder);
  },
);

test("a failed start stops the database cleanly", async () => {
  const folder = withDb(clientOfDb(`${FILL}; exit 7`, READY));
  await expect(start(folder)).rejects.toThrow("app-1 has exited with code 7");
  await expectCleanShutdown(folder);
});

test("a start that is repeated for a port in use stops the database cleanly", async () => {
  const web = clientOfDb("sleep 1000", { ports: ["18081:80"], depends_on: { app: { condition: "service_healthy" } } });
  // The app holds up the start until the test has taken the port.
  const script = `${FILL}; until [ -f /gate/open ]; do sleep 0.1; done; touch /tmp/ready; exec sleep 1000`;
  const app = clientOfDb(script, { ...READY, volumes: ["./gate:/gate:ro"] });
  const folder = newProject({ services: { web, app, db: HEALTHY_DB } });
  const rival = createServer();
  onTestFinished(() => void rival.close());
  const onProgress = (line: string): void => {
    if (line.includes("Waiting for db") && !rival.listening)
      rival.listen(18_081, "127.0.0.1", () => writeFileSync(join(folder, "gate/open"), ""));
  };
  mkdirSync(join(folder, "gate"));
  const cluster = await start(folder, { onProgress });
  expect(cluster.warnings.join("\n")).toContain("18081");
  await cluster.close();
  await expectCleanShutdown(folder);
});

test("a writer that outlasts its grace period is reported", async () => {
  const app = clientOfDb("exec sleep 1000", { depends_on: {}, volumes: ["./worker:/out"], stop_grace_period: "1s" });
  const cluster = await start(newProject({ services: { app } }));
  const warned = once(process, "warning");
  await cluster.close();
  expect(String(await warned)).toContain("app-1, which writes to your own files, was killed");
});

test.each([
  [undefined, "each region gets a private copy", ["us", "eu"], []],
  ["shared", "gets round a partition.", ["eu us", "eu us"], ["eu", "us"]],
] as const)("two regions mount the source tree with the choice %s", async (choice, warning, seen, written) => {
  const service = (region: string, mount: string): object => ({
    image: POSTGRES_IMAGE,
    init: true,
    command: ["sh", "/app/src/main.sh", region],
    volumes: [mount],
    labels: { "steppe.region": region },
    ...READY,
  });
  const folder = newProject({ services: { us1: service("us", ".:/app"), eu1: service("eu", "./src:/app/src") } });
  mkdirSync(join(folder, "src/marks"), { recursive: true });
  writeFileSync(join(folder, "src/main.sh"), "touch /app/src/marks/$1 /tmp/ready; exec sleep 1000");

  const cluster = await start(folder, { composeMounts: choice && { ".": choice } });

  const marksIn = (name: string): string =>
    docker("exec", `${cluster.networkName}-compose-${name}-1`, "ls", "/app/src/marks").replace("\n", " ");
  expect(cluster.warnings).toEqual([expect.stringContaining(warning)]);
  expect([["us1", "eu1"].map(marksIn), readdirSync(join(folder, "src/marks")).sort()]).toEqual([seen, written]);
});
