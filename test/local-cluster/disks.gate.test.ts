// The faults of disks, on the files of real tasks.
import { spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describeResult, runChaos } from "@steppe/chaos";
import { Cluster } from "@steppe/cluster/testing";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { patientServers } from "../support/patient-servers.ts";

const NODE = "us/client-1";
const SMALL = { regions: ["us"], servers: 1, natsNodes: 0 } as const;
const WRITER = join(import.meta.dirname, "writer.py");
const outside = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), "steppe-volume-")));
const volume = join(outside, "volume");
let cluster: Cluster;

/** Runs a shell script as a service, and resolves with the task's `local` directory. */
async function run(ID: string, script: string, task: object = {}): Promise<string> {
  const Config = { command: "/bin/sh", args: ["-c", `${script}; exec sleep 1000`] };
  const Tasks = [{ Name: "task", Driver: "raw_exec", Config, ...task }];
  const policies = { Update: { MinHealthyTime: 1 }, RestartPolicy: { Delay: 1e8, Attempts: 10 } };
  await cluster.run({ ID, TaskGroups: [{ Name: "group", ...policies, Tasks }] });
  const [{ ID: id }] = (await cluster.region("us").request<[{ ID: string }]>("GET", `/v1/job/${ID}/allocations`)).body;
  return join(cluster.process(NODE).allocDir?.path ?? "", id, "task/local");
}

/** For a job that would keep the node busy during the later tests. */
async function stop(ID: string): Promise<void> {
  expect((await cluster.region("us").request("DELETE", `/v1/job/${ID}`)).status).toBe(200);
  await eventually(async () => {
    const { body } = await cluster.region("us").request<{ ClientStatus: string }[]>("GET", `/v1/job/${ID}/allocations`);
    expect(body.filter(({ ClientStatus }) => ["pending", "running"].includes(ClientStatus))).toEqual([]);
  });
}

function filesIn(directory: string): Record<string, string> {
  const names = fs.readdirSync(directory, { recursive: true, encoding: "utf8" });
  const files = names.filter((it) => fs.lstatSync(join(directory, it)).isFile());
  return Object.fromEntries(files.map((it) => [it, fs.readFileSync(join(directory, it), "utf8")]));
}

const tasksRun = (count: number) =>
  eventually(async () => expect(await cluster.liveAllocations("us")).toHaveLength(count));

beforeAll(async () => {
  fs.mkdirSync(volume);
  const client = { host_volume: { data: { path: volume } } };
  cluster = await Cluster.start({
    ...SMALL,
    lossyDisks: true,
    config: (it) => (it.role === "client" ? { client } : patientServers(it)),
  });
});

afterAll(async () => {
  await cluster.close();
  fs.rmSync(outside, { recursive: true });
});

test("a power loss leaves what was synced, in an allocation's directory and in a host volume", async () => {
  const local = await run("writer", `[ -e local/fsync ] || { python3 ${WRITER} local; python3 ${WRITER} ${volume}; }`);
  await eventually(() => expect(fs.existsSync(join(volume, "done"))).toBe(true));

  const damage = await cluster.powerLoss(NODE);

  for (const directory of [local, volume]) {
    expect(filesIn(directory)).toEqual({
      fsync: "kept",
      fdatasync: "kept",
      o_sync: "kept",
      o_dsync: "kept",
      msync: "new",
      mmap: "old",
      truncated: "kept",
      before_fdatasync: "kept",
      after_fsync: "kept",
      "synced/file": "new",
      "synced/created": "",
      "unsynced/file": "old",
      "unsynced/next": "new",
      "unsynced/removed": "old",
    });
  }
  const inVolume = damage.flatMap(({ path, effect, bytes }) =>
    path.startsWith(volume) ? `${path.slice(volume.length + 1)}: ${effect}, ${bytes}` : [],
  );
  expect(inVolume.sort()).toEqual([
    "after_fdatasync: lost rename, 0",
    "done: lost file, 0",
    "fsync: lost writes, 9",
    "mmap: lost writes, 3",
    "synced/created: lost writes, 3",
    "truncated: lost writes, 3",
    "unsynced/created: lost file, 3",
    "unsynced/file: lost removal, 0",
    "unsynced/file: lost rename, 0",
    "unsynced/removed: lost removal, 0",
  ]);
  expect(damage).toStrictEqual([...damage]);
  await cluster.undo(damage);
  await tasksRun(1);
  expect(filesIn(local)).toMatchObject({ fsync: "kept", "synced/file": "new" });
});

test("unsynced data survives a crash but not a later power loss, unless `sync` came first", async () => {
  const write = async (name: string) => {
    await run(
      name,
      `[ -e ${volume}/${name}.once ] || { echo data >${volume}/${name}; :>${volume}/${name}.once; sync ${volume}/${name}.once; }`,
    );
    await eventually(() => expect(fs.existsSync(join(volume, `${name}.once`))).toBe(true));
  };
  await write("saved");
  await cluster.apply(`sync ${NODE}`);
  await write("unsaved");
  await cluster.crash(NODE);
  expect(filesIn(volume)).toMatchObject({ saved: "data\n", unsaved: "data\n" });

  await cluster.powerLoss(NODE);

  expect([filesIn(volume).saved, filesIn(volume).unsaved]).toEqual(["data\n", undefined]);
  await cluster.restart(NODE);
  await tasksRun(3);
});

test.for([undefined, 1, 2, 3])(
  "a task gets its template and artifact back after a power loss with the seed %s",
  async (seed) => {
    // Serve the artifact on the node's own loopback, where the node agent can reach it.
    const serve = `http.createServer((_, response) => response.end("artifact")).listen(8000, console.log)`;
    const [launcher = "", ...args] = await cluster.commandIn(NODE);
    const server = spawn(launcher, [...args, process.execPath, "-e", serve]);
    onTestFinished(() => void server.kill());
    await once(server.stdout, "data");
    const GetterSource = "http://127.0.0.1:8000/download";
    const Templates = [{ DestPath: "local/rendered", EmbeddedTmpl: "template" }];
    const local = await run(`files-${seed}`, `cat local/rendered local/download >>${outside}/starts-${seed}`, {
      Templates,
      Artifacts: [{ GetterSource }],
    });
    await eventually(() => expect(filesIn(outside)[`starts-${seed}`]).toBe("templateartifact"));

    const { damage = [], lastWrites } = await cluster.perform({
      kind: "power-loss",
      target: NODE,
      ...(seed && { seed }),
    });
    await cluster.restart(NODE);

    await eventually(() => expect(filesIn(outside)[`starts-${seed}`]).toBe("templateartifact".repeat(2)));
    expect(filesIn(local)).toEqual({ rendered: "template", download: "artifact" });
    expect(damage.filter(({ isOfSteppe }) => !isOfSteppe)).toEqual([]);
    expect(lastWrites?.filter(({ allocation }) => allocation && local.includes(allocation))).toEqual([]);
    await stop(`files-${seed}`);
  },
);

test("a write through mmap counts as the task's own, and with -ext4 a later sync persists a rename", async () => {
  const map = `import mmap, os; mmap.mmap(os.open("local/file", os.O_RDWR), 0)[0] = 65`;
  const rename = `cd ${volume}; echo 1 >epoch.tmp; sync epoch.tmp; mv epoch.tmp epoch; echo 1 >log; sync -d log`;
  const Templates = [{ DestPath: "local/file", EmbeddedTmpl: "template" }];
  await run("mapper", `python3 -c '${map}'; ${rename}; :>${outside}/mapped`, { Templates });
  await eventually(() => expect(filesIn(outside)).toHaveProperty("mapped"));

  const { lastWrites } = await cluster.perform(`power-loss ${NODE} -ext4`);

  expect(lastWrites?.map(({ path }) => path)).toEqual(
    expect.arrayContaining([expect.stringMatching(/task\/local\/file$/), join(volume, "log")]),
  );
  expect(filesIn(volume).epoch).toBe("1\n");
  await cluster.restart(NODE);
});

test("a node agent's own database is synced at a checkpoint, so that no power loss can tear it", async () => {
  await cluster.stop(NODE);

  const damage = await cluster.powerLoss(NODE);

  expect(damage.filter(({ path }) => path.endsWith("allocations.db"))).toEqual([]);
  await cluster.restart(NODE);
});

test("corrupt changes the chosen file of a machine that is down, and follows no link", async () => {
  fs.writeFileSync(join(outside, "other.db"), "outside");
  const links = `ln -s ${outside}/other.db local/link.db; ln -s ${outside} local/directory`;
  const local = await run(
    "store",
    `[ -e local/store.db ] || { printf 0123456789 >local/store.db; ${links}; }; cat local/store.db >${outside}/seen`,
  );
  await eventually(() => expect(filesIn(outside).seen).toBe("0123456789"));
  await expect(cluster.corrupt(NODE)).rejects.toThrow("it must be stopped, killed, crashed, or failed");
  await cluster.kill(NODE);
  await expect(cluster.corrupt(NODE)).rejects.toThrow("its tasks still run");
  await cluster.crash(NODE);
  fs.linkSync(join(outside, "other.db"), join(local, "hard.db"));

  await expect(cluster.corrupt(NODE, { files: "other.db" })).rejects.toThrow("no file with data that matches other.db");
  for (const seed of [1, 2, 3]) {
    const damage = await cluster.corrupt(NODE, { files: "local/**.db", bits: 2, seed });
    expect(damage).toEqual([{ machine: NODE, path: expect.stringMatching(/store\.db$/), effect: "flipped", bytes: 2 }]);
  }
  const [{ bytes = 0 } = {}] = await cluster.corrupt(NODE, { files: "store.db", truncate: true });

  const damaged = fs.readFileSync(join(local, "store.db"));
  expect([damaged.length, bytes > 0, filesIn(outside)["other.db"]]).toEqual([10 - bytes, true, "outside"]);
  await cluster.restart(NODE);
  await eventually(() => expect(fs.readFileSync(join(outside, "seen"))).toEqual(damaged));
});

test("a slow sync delays no other file, and a power loss during the sync loses its data", async () => {
  const { id } = await cluster.apply(`slow-disk ${NODE} -latency 1m`);
  const meanwhile = `until [ -e ${outside}/go ]; do sleep 0.05; done; echo 1 >local/other`;
  const local = await run("slow", `[ -e ${outside}/go ] || { echo data >local/wal; sync local/wal & ${meanwhile}; }`);
  await eventually(async () => {
    await cluster.refresh();
    expect(cluster.faults[0]?.diskHits).toContainEqual(
      expect.objectContaining({ path: expect.stringMatching(/wal$/) }),
    );
  });
  fs.writeFileSync(join(outside, "go"), "");
  await eventually(() => expect(filesIn(local)).toEqual({ wal: "data\n", other: "1\n" }));

  const damage = await cluster.powerLoss(NODE);

  expect(damage).toContainEqual(expect.objectContaining({ path: expect.stringMatching(/wal$/), effect: "lost file" }));
  await cluster.undo(id);
  await cluster.restart(NODE);
});

test("a slow, full or failing disk counts as a hit only if it affected a call of the service", async () => {
  const append = "dd if=/dev/zero of=local/wal bs=4k count=1 oflag=append conv=notrunc,fsync status=none";
  await run("appender", `while sleep 0.05; do ${append} 2>>${outside}/errors; done`);
  const faults = [
    "slow-disk @ -latency 50ms",
    "fill-disk @",
    "fail-disk @ -files wal -count 1",
    "fail-disk @ -files none",
  ];
  const steps = faults.map((it, n) => ({ do: it.replace("@", "job:appender"), atMs: 1_500 * n, forMs: 1_500 }));

  const result = await runChaos(cluster, { steps, durationMs: 6_000 });

  expect(result.faults.map(({ hasHit }) => hasHit)).toEqual([true, true, true, false]);
  expect(result.faults[2]).toMatchObject({ allocations: [{ job: "appender" }], diskHits: [{ calls: 1 }] });
  expect(describeResult(result)).toContain("1 call of the job appender met the fault");
  expect(result.notes).toContainEqual(expect.stringMatching(/-files none.* was met by nothing under test/));
  expect(result.notes).toContainEqual(expect.stringContaining("add a `power-loss` after it"));
  expect(filesIn(outside).errors).toMatch(/No space left on device.*Input\/output error/s);
  expect(cluster.faults).toEqual([]);
  await stop("appender");
});

test("a server with the embedded log takes writes again once a failed sync is undone", async () => {
  const { id } = await cluster.apply("fail-disk us/server-1 -files log.db-wal -count 1");
  // The test need not write: the leader's next lease renewal hits the fault.
  await eventually(async () => {
    await cluster.refresh();
    expect(cluster.faults[0]?.diskHits).toMatchObject([{ isOfSteppe: true, calls: 1 }]);
  });

  await cluster.undo(id);

  const write = () => cluster.region("us").request("PUT", "/v1/var/repaired", { Items: { a: "1" } });
  await eventually(async () => expect((await write()).status).toBe(200));
});

test("a wiped machine gets a new lossy disk", async () => {
  await cluster.crash("us/server-1");
  await cluster.wipe("us/server-1");
  await cluster.restart("us/server-1");
  await cluster.region("us").request("PUT", "/v1/var/kept", { Items: { a: "1" } });

  await cluster.powerLoss("us/server-1");
  await cluster.restart("us/server-1");

  await eventually(async () => expect((await cluster.region("us").request("GET", "/v1/var/kept")).status).toBe(200));
});

test("without lossy disks, power-loss is refused with the remedy, and corrupt works", async () => {
  await using plain = await Cluster.start({ ...SMALL, clients: 0 });
  await expect(plain.powerLoss("us")).rejects.toThrow("start the cluster with -lossy-disks");
  await plain.stop("us");
  expect(await plain.corrupt("us", { files: "log.db" })).toMatchObject([{ path: "server/log.db", bytes: 1 }]);
});
