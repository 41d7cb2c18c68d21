// Tests the failure tolerance that health promises. During a seeded sequence of faults, whenever health reports a
// tolerance: lose that many machines, restart all the others, and write. In the end the region must heal by itself.
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { DEADLINE_MS, seededRandom } from "@steppe/runtime/internal";
import { expect } from "vitest";
import { call } from "../support/api.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { filesOf, fillDisk, flipBit, freeDisk, LOG_BLOCKS, mountDisk } from "./disk-faults.ts";
import { expectVariables, health, put, recentWarnings, startAll, untilHealthy } from "./replicated.ts";

const STEPS = 3;
/** Health is watched for up to this long after each step, so the promise is tested at all stages of a repair. */
const WATCH_MS = 12_000;
/** Small snapshots, so that there are some to damage and to start from. */
const CONFIG = "server { snapshot_entries = 20 }";

/** A failure lists what happened, one step a line. */
export async function playSequence(seed: number): Promise<void> {
  await using machines = new Machines();
  await using disks = new AsyncDisposableStack();
  const region = new Region(seed, machines, disks);
  try {
    await region.play();
  } catch (cause) {
    throw new Error(`seed ${seed}:\n${region.history.join("\n")}\n${cause}\n${recentWarnings(region.members)}`, {
      cause,
    });
  }
  expect(region.history.join("\n")).toContain("tolerance");
}

class Region {
  readonly history: string[] = [];
  /** The machines that must be running at the end. */
  members: Machine[] = [];
  readonly #machines: Machines;
  readonly #disks: AsyncDisposableStack;
  /** Separate generators, so that a seed's steps do not depend on how often the promise was tested. */
  readonly #draw: Record<"step" | "test", () => number>;
  readonly #written: string[] = [];
  #created = 0;

  constructor(seed: number, machines: Machines, disks: AsyncDisposableStack) {
    this.#machines = machines;
    this.#disks = disks;
    this.#draw = { step: seededRandom(2 * seed).fraction, test: seededRandom(2 * seed + 1).fraction };
  }

  async play(): Promise<void> {
    this.members = [await this.#create(), await this.#create(), await this.#create()];
    for (const machine of this.members) machine.configure("global", 3, this.members, CONFIG);
    await startAll(this.members);
    for (let n = 0; n < 25; n++) await this.#write(this.members);
    await untilHealthy(this.members);
    for (let n = 0; n < STEPS; n++) {
      const [name, step] = pick(Object.entries(this.#steps), this.#draw.step());
      const machine = pick(this.members, this.#draw.step());
      this.history.push(`${name}: ${machine.name}`);
      await step(machine, this.#draw.step());
      await this.#testPromise(this.#draw.test() * WATCH_MS);
    }
    await this.#heal();
    // Every sequence has to test the promise, and on a busy machine a healed region's tolerance can drop again for a while.
    if (!this.history.some((it) => it.includes("tolerance"))) await this.#testPromise(DEADLINE_MS);
    await this.#heal();
    for (const machine of this.members) await expectVariables(machine, this.#written);
  }

  /** `fraction`: for the step's own choices. */
  readonly #steps: Record<string, (machine: Machine, fraction: number) => Promise<unknown>> = {
    join: () => this.#join(),
    "come and go": async (machine) => {
      await this.#heal();
      const visitor = await this.#join();
      await untilHealthy(this.members);
      await this.#retire(visitor, "stop");
      await call("PUT", `${machine.http}/v1/agent/force-leave?node=${visitor.name}.global`);
    },
    stop: (machine) => machine.stop(),
    crash: (machine) => machine.crash(),
    "start all": () => this.#launchStopped(),
    "replace under another name": async (machine, fraction) => {
      await this.#heal();
      await this.#retire(machine, fraction < 0.5 ? "stop" : "crash");
      await this.#join();
    },
    "replace the disk": async (machine) => {
      await this.#heal();
      await machine.crash();
      rmSync(join(machine.dataDir, "server"), { recursive: true });
      await machine.launch();
    },
    "fill the disk": async (machine) => fillDisk(machine),
    "fill and free the disk": async (machine) => {
      await this.#heal();
      fillDisk(machine);
      await this.#write(
        this.members.filter((it) => it !== machine),
        60_000,
      );
      freeDisk(machine);
    },
    "damage the log": (machine, fraction) => this.#damage(machine, LOG_BLOCKS, fraction),
    "damage any file": (machine, fraction) => this.#damage(machine, "{nats/jetstream,journal,snapshots}/**", fraction),
  };

  async #testPromise(watchMs: number): Promise<void> {
    const [first, second, how] = [this.#draw.test(), this.#draw.test(), this.#draw.test()];
    const endMs = performance.now() + watchMs;
    let tolerance = await this.#tolerance();
    for (; tolerance === 0 && performance.now() < endMs; await sleep(200)) tolerance = await this.#tolerance();
    if (tolerance === 0) return;

    const others = this.#running();
    const lost = [first, second].slice(0, tolerance).flatMap((it) => others.splice(Math.floor(it * others.length), 1));
    const end = how < 0.5 ? "stop" : "crash";
    this.history.push(`  tolerance ${tolerance}: lose ${lost.map(({ name }) => name)}; ${end} and start the others`);
    await Promise.all(lost.map((it) => it.crash()));
    await Promise.all(others.map((it) => it[end]()));
    await Promise.all(others.map((it) => it.launch()));
    await this.#write(others);
    await Promise.all(lost.map((it) => it.launch()));
  }

  /** The highest failure tolerance that any server reports. */
  async #tolerance(): Promise<number> {
    const ask = (machine: Machine) =>
      health(machine).then(
        ({ FailureTolerance }) => FailureTolerance as number,
        () => 0,
      );
    return await Promise.any(this.#running().map(async (it) => (await ask(it)) || Promise.reject())).catch(() => 0);
  }

  /** Frees every member's disk and starts the stopped members. The region must do all other repairs itself. */
  async #heal(): Promise<void> {
    for (const machine of this.members) freeDisk(machine);
    await this.#launchStopped();
    await untilHealthy(this.members);
  }

  async #damage(machine: Machine, pattern: string, fraction: number): Promise<void> {
    await machine.stop();
    const files = filesOf(machine, pattern);
    if (files.length > 0) {
      const [file, where] = [pick(files, fraction), (fraction * 1000) % 1];
      this.history.push(`  ${file.slice(machine.dataDir.length)} at ${where.toFixed(2)}`);
      flipBit(file, where);
    }
    await machine.launch();
  }

  async #join(): Promise<Machine> {
    const machine = await this.#create();
    machine.configure("global", 3, this.members, CONFIG);
    this.members.push(machine);
    await machine.launch();
    return machine;
  }

  async #retire(machine: Machine, end: "stop" | "crash"): Promise<void> {
    await machine[end]();
    this.members = this.members.filter((it) => it !== machine);
  }

  async #create(): Promise<Machine> {
    const machine = await this.#machines.add(`server-${++this.#created}`);
    mountDisk(machine, this.#disks);
    return machine;
  }

  #running(): Machine[] {
    return this.members.filter(({ process }) => !process.isOver);
  }

  async #launchStopped(): Promise<void> {
    await Promise.all(this.members.filter(({ process }) => process.isOver).map((it) => it.launch()));
  }

  async #write(machines: readonly Machine[], bytes = 1): Promise<void> {
    const path = `written/${this.#written.length}`;
    await put(machines, path, "x".repeat(bytes));
    this.#written.push(path);
  }
}

function pick<T>(items: readonly T[], fraction: number): T {
  return items[Math.floor(fraction * items.length)] as T;
}
