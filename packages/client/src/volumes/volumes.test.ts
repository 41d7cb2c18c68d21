// Disks and volumes of allocations, on a driver that runs nothing.
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  type AllocationUpdate,
  EphemeralDisk,
  type Job,
  Node,
  type Task,
  type TaskGroup,
  VolumeMount,
  VolumeRequest,
} from "@steppe/proto";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import type { Driver, TaskContext } from "../drivers/driver.ts";
import { createMockDriver } from "../drivers/mock-driver.ts";
import { AllocRunner } from "../runner/alloc-runner.ts";
import { AllocationStore } from "../runner/allocation-store.ts";
import { assignedTo, jobOf, noLeases, seededRandom, silent } from "../testing/fixtures.ts";
import { createRegionData } from "../testing/region-data.ts";
import { createStepClock, type StepClock, settle } from "../testing/step-clock.ts";
import { packDisk } from "./previous-disk.ts";

let clock: StepClock;
let dir: string;
let runners: AllocRunner[];
let update: AllocationUpdate;
let context: TaskContext | undefined;

beforeEach(() => {
  clock = createStepClock();
  dir = mkdtempSync(join(tmpdir(), "steppe-volumes-"));
  runners = [];
  context = undefined;
});
afterEach(() => {
  for (const runner of runners) runner.detach();
  rmSync(dir, { recursive: true });
});

/** Of another allocation of the region, which is on another node. */
async function* noDisk(): AsyncGenerator<Uint8Array, void> {
  yield* [];
  throw new Error("no path to node");
}

function runnerOf(job: Job, n: number, previous = "", elsewhere = noDisk): AllocRunner {
  const mock = createMockDriver(clock);
  const inImage: Driver = {
    ...mock,
    filesystem: "image",
    start: async (given, request) => {
      context = given;
      return mock.start(given, request);
    },
  };
  const { reads } = createRegionData();
  const clientCalls = {
    ...reads.clientCalls,
    open: async function* () {
      for await (const Data of elsewhere()) yield { Data };
    },
  };
  const runner = new AllocRunner(assignedTo(job, n, { PreviousAllocation: previous }), job, {
    node: Node.create({
      ID: "n",
      HostVolumes: {
        db: { Path: "/srv/db", ReadOnly: false, ID: "" },
        "db[1]": { Path: "/srv/1", ReadOnly: true, ID: "" },
      },
    }),
    region: "global",
    allocDir: join(dir, "alloc"),
    hostEnv: {},
    drivers: new Map([
      ["mock_driver", mock],
      ["docker", inImage],
    ]),
    probe: async () => ({ ok: true, output: "", statusCode: 0 }),
    store: new AllocationStore(dir, silent),
    reads: { ...reads, clientCalls },
    sign: () => Promise.reject(new Error("not asked for")),
    maxKillTimeoutMs: 30_000,
    ...noLeases,
    networks: { own: undefined, cni: undefined },
    report: (told) => {
      update = told;
    },
    clock,
    random: seededRandom(),
    logger: silent,
  });
  runners.push(runner);
  return runner;
}

const texts = () => update.TaskStates.main?.Events.map((event) => event.DisplayMessage).join("\n");

describe("host volumes", () => {
  async function run(task: Partial<Task>, request: Partial<VolumeRequest>, n = 0): Promise<void> {
    const VolumeMounts = [VolumeMount.create({ Volume: "data", Destination: "/var/lib/db" })];
    const Volumes = { data: VolumeRequest.create({ Name: "data", Type: "host", Source: "db", ...request }) };
    await runnerOf(jobOf([{ Config: { run_for: "1h" }, VolumeMounts, ...task }], {}, { Volumes }), n).start();
    await settle();
  }

  test("mounted where the task asks for them", async () => {
    await run({ Driver: "docker" }, {});
    const mount = { hostPath: "/srv/db", taskPath: "/var/lib/db", readOnly: false, propagation: "private" };
    expect(context?.mounts).toEqual([mount]);
  });

  test("one for each allocation; read-only where the node, the group or the task says so", async () => {
    await run({ Driver: "docker" }, { PerAlloc: true }, 1);
    expect(context?.mounts).toMatchObject([{ hostPath: "/srv/1", readOnly: true }]);
  });

  test.each([
    ["of a driver that mounts none", {}, {}, 'task driver "mock_driver" for "main" does not support host volumes'],
    ["that the node has not", { Driver: "docker" }, { Source: "x" }, "host volume validation error: missing x"],
    ["of a plugin", { Driver: "docker" }, { Type: "csi" }, 'volumes of type "csi" are not supported'],
  ])("%s: the task fails rather than write elsewhere", async (_, task, request, expected) => {
    await run(task, request);
    expect([update.ClientStatus, texts()]).toEqual(["failed", expect.stringContaining(expected)]);
  });
});

describe("disk of the allocation before", () => {
  const group = (disk: Partial<EphemeralDisk>): Partial<TaskGroup> => ({ EphemeralDisk: EphemeralDisk.create(disk) });
  const jobWith = (disk: Partial<EphemeralDisk>) => jobOf([{ Config: { run_for: "1h" } }], {}, group(disk));

  async function ended(job: Job): Promise<AllocRunner> {
    const first = runnerOf(job, 0);
    await first.start();
    writeFileSync(join(first.root, "alloc/data/db"), "rows");
    writeFileSync(join(first.root, "main/local/cache"), "warm");
    chmodSync(join(first.root, "alloc/data/db"), 0o600);
    symlinkSync("/alloc/data/db", join(first.root, "alloc/data/current"));
    writeFileSync(join(first.root, "main/secrets/token"), "old");
    await first.stop();
    return first;
  }

  function expectDisk({ root }: AllocRunner): void {
    expect(readFileSync(join(root, "alloc/data/db"), "utf8")).toBe("rows");
    expect(readFileSync(join(root, "main/local/cache"), "utf8")).toBe("warm");
    expect(statSync(join(root, "alloc/data/db")).mode & 0o777).toBe(0o600);
    expect(lstatSync(join(root, "alloc/data/current")).isSymbolicLink()).toBe(true);
    expect(existsSync(join(root, "main/secrets/token"))).toBe(false);
  }

  test("sticky, on the same node: taken over before a task begins", async () => {
    const job = jobWith({ Sticky: true });
    const first = await ended(job);
    const second = runnerOf(job, 1, first.id);
    await second.start(first);
    expectDisk(second);
    await settle();
    expect(update.ClientStatus).toBe("running");
  });

  test("migrated: fetched from the other node", { tags: ["system"] }, async () => {
    const job = jobWith({ Migrate: true });
    const first = await ended(job);
    const second = runnerOf(job, 1, first.id, () => packDisk({ root: first.root, tasks: ["main"] }));
    await second.start();
    expect(texts()).not.toContain("Failed to migrate");
    expectDisk(second);
  });

  test("migrated from a node that is gone: starts with an empty one, and the user is told", async () => {
    const second = runnerOf(jobWith({ Migrate: true }), 1, "gone");
    await second.start();
    await settle();
    expect(update.ClientStatus).toBe("running");
    expect(texts()).toContain("Failed to migrate the ephemeral disk of allocation gone: no path to node");
  });

  test("migrated where there is no tar: the user is told, and nothing is thrown", async ({ onTestFinished }) => {
    const job = jobWith({ Migrate: true });
    const first = await ended(job);
    vi.stubEnv("PATH", "/var/empty");
    onTestFinished(() => void vi.unstubAllEnvs());
    await runnerOf(job, 1, first.id, () => packDisk({ root: first.root, tasks: [] })).start();
    expect(texts()).toMatch(/Failed to migrate the ephemeral disk of allocation \S+: spawn tar ENOENT/);
  });

  test("neither: left where it is", async () => {
    const job = jobWith({});
    const first = await ended(job);
    const second = runnerOf(job, 1, first.id);
    await second.start(first);
    expect(existsSync(join(second.root, "alloc/data/db"))).toBe(false);
    expect(existsSync(join(first.root, "alloc/data/db"))).toBe(true);
  });
});

test("max_run_duration: its tasks are ended, nothing runs after them, and it counts as complete", async () => {
  const poststop = { Name: "after", Lifecycle: { Hook: "poststop", Sidecar: false }, Config: { run_for: "1h" } };
  const job = jobOf([{ Config: { run_for: "1h" } }, poststop], { Type: "batch" }, { MaxRunDuration: 60e9 });
  const runner = runnerOf(job, 0);
  await runner.start();
  await clock.advance(59_999);
  expect(update.ClientStatus).toBe("running");
  await clock.advance(1);
  await runner.ended;
  expect(update).toMatchObject({
    ClientStatus: "complete",
    ClientDescription: "allocation exceeded max_run_duration",
  });
  expect(texts()).toContain("allocation exceeded max_run_duration");
  expect(update.TaskStates.after?.StartedAt).toBe(0);
});
