// `stop` and `restart` of Compose services, and `-max-restarts`, on a real PostgreSQL. The tests share one cluster.
import { chownSync, mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describeResult, runChaos, type Scenario } from "@steppe/chaos";
import { ContainerCluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, beforeAll, expect, test } from "vitest";
import { JoinedContainers } from "../../packages/cluster/src/backends/docker/joined-containers.ts";
import { prepareCompose } from "./compose-projects.ts";
import { buildPostgresImage } from "./postgres-image.ts";
import { docker } from "./sleepers.ts";

const IMAGE = "steppe-test/postgres";
const NOBODY = 65_534;
const POSTGRES = `[ -d /pg/data ] || { initdb -U postgres -A trust --no-sync /pg/data && echo 'host all all all trust' >>/pg/data/pg_hba.conf; }
exec postgres -D /pg/data -c listen_addresses='*' -c unix_socket_directories= -c fsync=off`;
const PSQL = ["psql", "-X", "-U", "postgres", "-h", "db", "-Atc"];

const service = (script: string, more: object): object => ({
  image: IMAGE,
  command: ["sh", "-c", script],
  labels: { "steppe.region": "eu" },
  restart: "always",
  ...more,
});

const SERVICES = {
  db: service(POSTGRES, { user: "nobody", volumes: ["./pg:/pg"], stop_signal: "SIGINT", stop_grace_period: "1m" }),
  // Waits for the database at its start, and then exits when its connection breaks. With SIGTERM instead of SIGINT,
  // PostgreSQL would wait for that connection.
  worker: service(
    `until ${PSQL.join(" ")} 'select 1'; do sleep 0.1; done; ${PSQL.join(" ")} 'select pg_sleep(999)'; exit 7`,
    { init: true },
  ),
  stubborn: service("trap 'echo got USR1' USR1; echo ready; while :; do sleep 1000 & wait; done", {
    stop_signal: "SIGUSR1",
    stop_grace_period: "1s",
    scale: 2,
  }),
};

const folder = mkdtempSync(join(tmpdir(), "steppe-compose-stop-"));
let cluster: ContainerCluster;

const containerOf = (name: string) => `${cluster.networkName}-compose-${name}`;
const inspect = (name: string, field: string) => docker("inspect", `--format={{.State.${field}}}`, containerOf(name));
const sql = (text: string) => docker("exec", containerOf("db-1"), ...PSQL, text);
const workerConnects = () =>
  eventually(() => {
    // The server keeps the session of a killed worker until its sleep ends.
    const isCurrent = `backend_start > '${inspect("worker-1", "StartedAt")}'`;
    expect(sql(`select count(*) from pg_stat_activity where wait_event = 'PgSleep' and ${isCurrent}`)).toBe("1");
  });

async function run(steps: NonNullable<Scenario["steps"]>, maxRestarts?: number) {
  await workerConnects();
  const expect = { minHits: 1, maxJobRecoveryMs: Infinity, ...(maxRestarts !== undefined && { maxRestarts }) };
  const result = await runChaos(cluster, { steps, durationMs: 500, expect }, { report: join(folder, "report") });
  return { ...result, text: describeResult(result) };
}

beforeAll(async () => {
  prepareCompose();
  buildPostgresImage(IMAGE);
  mkdirSync(join(folder, "pg"));
  chownSync(join(folder, "pg"), NOBODY, NOBODY);
  const compose = join(folder, "compose.yaml");
  writeFileSync(compose, JSON.stringify({ services: SERVICES }));
  const small = { regions: ["eu"], natsNodes: 0, clients: 0, tls: false, logFolder: false } as const;
  cluster = await ContainerCluster.start({
    ...small,
    folder: join(folder, "cluster"),
    compose,
    composeMounts: { "./pg": "shared" },
  });
});

afterAll(async () => {
  await cluster?.close();
  removeTreeSync(folder);
});

test("a stopped PostgreSQL shuts down cleanly, and stays down despite its restart policy", async () => {
  await workerConnects();
  // Crash recovery would empty this table.
  sql("create unlogged table cache as select generate_series(1, 100)");

  const { fault, shutdowns } = await cluster.perform("stop db");

  const container = containerOf("db-1");
  expect(fault?.containers).toEqual([container]);
  expect(shutdowns).toMatchObject([{ container, signal: "SIGINT", graceMs: 60_000, exitCode: 0, wasKilled: false }]);
  expect(await cluster.composeOutput(container)).toMatch(/received fast shutdown request.*system is shut down\n$/s);
  await expect(cluster.resume("db")).rejects.toThrow("it is not frozen");
  expect(inspect("db-1", "Status")).toBe("exited");

  await cluster.restart("db");

  expect(cluster.faults).toEqual([]);
  await eventually(() => expect(sql("select count(*) from cache")).toBe("100"));
});

test("a service that ignores its signal is killed after its grace period, and the run says so", async () => {
  const { verdict, text, faults } = await run(["stop stubborn -at 0s -for 1ms"], 0);

  expect(verdict, text).toBe("passed");
  expect(text).toContain("hit container stubborn-1, container stubborn-2");
  expect(text).toContain("stubborn-2 was killed, because its grace period of 1s after SIGUSR1 ran out.");
  expect(faults[0]?.stoppedMs).toBe(faults[0]?.startMs);
  const log = readFileSync(join(folder, "report/logs/compose.logs/stubborn-2.log"), "utf8");
  const [, signalled = "", started = ""] = /(\S+) got USR1\n(\S+) ready/.exec(log) ?? [];
  expect(Date.parse(started) - Date.parse(signalled)).toBeGreaterThan(500);
  expect(cluster.faults).toEqual([]);
});

test("a restart of one running replica counts as a hit, and leaves the other replica alone", async () => {
  const starts = () => ["stubborn-1", "stubborn-2"].map((it) => inspect(it, "StartedAt"));
  const [first, second] = starts();

  const { verdict, text } = await run(["restart service:stubborn#2 -at 0s"]);

  expect(verdict, text).toBe("passed");
  expect(starts()).toEqual([first, expect.not.stringContaining(second ?? "")]);
  expect([inspect("stubborn-2", "Status"), cluster.faults]).toEqual(["running", []]);
});

test("a worker that dies when the database crashes violates the limit, and the database does not", async () => {
  const startedAt = inspect("worker-1", "StartedAt");
  const untilRestart = () => eventually(() => expect(inspect("worker-1", "StartedAt")).not.toBe(startedAt));

  const { verdict, text } = await run(["crash db -at 0s", { atMs: 1, run: () => untilRestart().then(() => {}) }], 0);

  expect(verdict, text).toBe("violated");
  expect(text).toContain("no container dies by itself (worker-1 died 1 time)");
  const [, log = ""] = /worker-1 exited with code 7, during crash service:db.*the report's (\S+)/.exec(text) ?? [];
  expect(readFileSync(join(folder, "report", log), "utf8")).toContain("connection to server was lost");
});

test("a container that a command stops or kills through Docker has not died by itself", async () => {
  const worker = containerOf("worker-1");
  const command = `docker kill ${worker} && docker start ${worker} && docker restart ${worker}`;

  const { verdict, text, tasks = [] } = await run([{ atMs: 0, command, undo: "true" }], 0);

  expect(verdict, text).toBe("passed");
  expect(tasks.flatMap(({ changes }) => changes).filter(({ kind }) => kind === "exit")).toHaveLength(2);
});

test("another process restores a container whose stop was cut short in its grace period", async () => {
  const file = join(cluster.folder, "joined-containers.json");
  const stopping = cluster.stop("eu/service:stubborn/1");
  const saved = await eventually(() => {
    const text = readFileSync(file, "utf8");
    expect(text).toContain("isStopping");
    return text;
  });
  await stopping;
  expect(JSON.parse(saved).held).toMatchObject([[expect.any(String), { outage: "crashed" }]]);
  // What a daemon that died in the grace period leaves behind: this file, a running container, and no fault.
  writeFileSync(file, saved);
  docker("start", containerOf("stubborn-1"));
  const startedAt = inspect("stubborn-1", "StartedAt");

  const joined = new JoinedContainers(cluster.networkName, cluster.folder, expect.unreachable);
  await joined.release();

  expect(inspect("stubborn-1", "Status")).toBe("running");
  expect(inspect("stubborn-1", "StartedAt")).not.toBe(startedAt);
  await cluster.restart("stubborn");
});
