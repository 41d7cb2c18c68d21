// Runs allocations with disks and host volumes, on drivers that run nothing.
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
import { AllocationUpdate, EphemeralDisk, type Job, Node } from "@steppe/proto";
import { expect } from "vitest";
import { AllocRunner } from "../alloc/runner.ts";
import { AllocationStore } from "../alloc/store.ts";
import type { Driver, TaskContext } from "../drivers/driver.ts";
import { createMockDriver } from "../drivers/mock-driver.ts";
import { assignedTo, fixedJitter, jobOf, noLeases, silent } from "./fixtures.ts";
import { createRegionData } from "./region-data.ts";
import { createStepClock, type StepClock } from "./step-clock.ts";

/** Simulates a failed download of a previous allocation's disk from another node. */
async function* noDisk(): AsyncGenerator<Uint8Array, void> {
  yield* [];
  throw new Error("no path to node");
}

export class VolumeNode {
  readonly clock: StepClock = createStepClock();
  /** The last report of any allocation. */
  update: AllocationUpdate = AllocationUpdate.create();
  /** The context of the last task that the `docker` driver started. */
  context: TaskContext | undefined;
  readonly #dir = mkdtempSync(join(tmpdir(), "steppe-volumes-"));
  readonly #runners: AllocRunner[] = [];

  /** The messages of the main task's events, one on each line. */
  get events(): string | undefined {
    return this.update.TaskStates.main?.Events.map((event) => event.DisplayMessage).join("\n");
  }

  runnerOf(job: Job, n: number, previous = "", elsewhere = noDisk): AllocRunner {
    const mock = createMockDriver(this.clock);
    const inImage: Driver = {
      ...mock,
      filesystem: "image",
      start: async (given, request) => {
        this.context = given;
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
      allocDir: join(this.#dir, "alloc"),
      hostEnv: {},
      drivers: new Map([
        ["mock_driver", mock],
        ["docker", inImage],
      ]),
      probe: async () => ({ ok: true, output: "", statusCode: 0 }),
      store: new AllocationStore(this.#dir, silent),
      reads: { ...reads, clientCalls },
      sign: () => Promise.reject(new Error("not asked for")),
      maxKillTimeoutMs: 30_000,
      ...noLeases,
      networks: { own: undefined, cni: undefined },
      report: (update) => {
        this.update = update;
      },
      clock: this.clock,
      random: fixedJitter(),
      logger: silent,
    });
    this.#runners.push(runner);
    return runner;
  }

  /** An allocation that has written to its disk, and has stopped. */
  async ended(job: Job): Promise<AllocRunner> {
    const first = this.runnerOf(job, 0);
    await first.start();
    writeFileSync(join(first.root, "alloc/data/db"), "rows");
    writeFileSync(join(first.root, "main/local/cache"), "warm");
    chmodSync(join(first.root, "alloc/data/db"), 0o600);
    symlinkSync("/alloc/data/db", join(first.root, "alloc/data/current"));
    writeFileSync(join(first.root, "main/secrets/token"), "old");
    await first.stop();
    return first;
  }

  [Symbol.dispose](): void {
    for (const runner of this.#runners) runner.detach();
    rmSync(this.#dir, { recursive: true });
  }
}

export function jobWithDisk(disk: Partial<EphemeralDisk>): Job {
  return jobOf([{ Config: { run_for: "1h" } }], {}, { EphemeralDisk: EphemeralDisk.create(disk) });
}

/** Asserts that the allocation has the disk that `VolumeNode.ended` wrote. */
export function expectDisk({ root }: AllocRunner): void {
  expect(readFileSync(join(root, "alloc/data/db"), "utf8")).toBe("rows");
  expect(readFileSync(join(root, "main/local/cache"), "utf8")).toBe("warm");
  expect(statSync(join(root, "alloc/data/db")).mode & 0o777).toBe(0o600);
  expect(lstatSync(join(root, "alloc/data/current")).isSymbolicLink()).toBe(true);
  expect(existsSync(join(root, "main/secrets/token"))).toBe(false);
}
