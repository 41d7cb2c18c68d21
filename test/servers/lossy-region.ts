// Three servers that run their own NATS, each on a lossy disk. Needs `scripts/isolated.sh`.
import { globSync, readFileSync } from "node:fs";
import { until } from "@steppe/runtime/internal";
import { DiskServer } from "../../packages/cluster/src/disks/disk-server.ts";
import type { Disk, Impairment } from "../../packages/cluster/src/disks/disks.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { put, startAll, untilHealthy } from "./replicated.ts";

export class LossyRegion implements AsyncDisposable {
  readonly servers: readonly [Machine, Machine, Machine];
  readonly #machines: Machines;
  readonly #disks = new DiskServer();

  private constructor(machines: Machines, servers: LossyRegion["servers"]) {
    this.#machines = machines;
    this.servers = servers;
  }

  /** Resolves once the region is healthy, and has the variable `before`. */
  static async start(hcl = ""): Promise<LossyRegion> {
    const machines = new Machines();
    const region = new LossyRegion(machines, await machines.three("global", hcl));
    try {
      await region.#disks.change(region.servers.map(diskOf), { kind: "mount" });
      await startAll(region.servers);
      await untilHealthy(region.servers);
      // A new keyring reaches only the servers that run, so no fault may come before it.
      for (const server of region.servers) await put(server, "before");
      return region;
    } catch (error) {
      await region[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Syncs all disks, as the kernel does by itself after some time. */
  async sync(): Promise<void> {
    await this.#disks.change(this.servers.map(diskOf), { kind: "sync" });
  }

  /** Impairs the machines' disks until a few calls have met the fault. */
  async impair(machines: readonly Machine[], impairment: Impairment): Promise<void> {
    const rules = [{ ...impairment, id: 1, disks: machines.map(diskOf) }];
    await until("the servers meet the fault", async () => {
      const hits = await this.#disks.impair(rules, []);
      return hits.reduce((sum, { calls }) => sum + calls, 0) >= (impairment.latencyMs ? 20 : 2);
    });
    await this.#disks.impair([], []);
  }

  /** With a seed, some of the unsynced data survives or is torn. */
  async cutPower(machines: readonly Machine[], seed?: number): Promise<void> {
    await killAtOnce(machines);
    await this.#disks.change(machines.map(diskOf), { kind: "power-loss", ...(seed !== undefined && { seed }) });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await killAtOnce(this.servers);
    await this.#disks.unmountAll(this.servers.map(({ dataDir }) => dataDir));
    await this.#machines[Symbol.asyncDispose]();
  }
}

function diskOf({ name, dataDir }: Machine): Disk {
  return { machine: name, path: dataDir, prefix: "", isNode: false };
}

/** Stops every process before it kills any, so that none reacts to the end of another. */
async function killAtOnce(machines: readonly Machine[]): Promise<void> {
  const agents = machines.filter((it) => it.isRunning).map((it) => it.process);
  const pids = agents.flatMap(({ pid }) => stopTree(pid));
  for (const pid of pids) signal(pid, "SIGKILL");
  await Promise.all(agents.map(({ ended }) => ended));
  await until("all processes have exited", () => pids.every((pid) => !/^State:\s+[^ZX]/m.test(read(`${pid}/status`))));
}

function stopTree(pid: number): number[] {
  signal(pid, "SIGSTOP");
  const children = globSync(`${pid}/task/*/children`, { cwd: "/proc" }).flatMap((it) => read(it).match(/\d+/g) ?? []);
  return [pid, ...children.map(Number).flatMap(stopTree)];
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // The process has exited.
  }
}

/** Empty once the process has exited. */
function read(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, "utf8");
  } catch {
    return "";
  }
}
