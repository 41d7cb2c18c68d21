// The host's client for the disk server container, which injects disk faults. That container is highly privileged, so
// it starts only when needed.
//
// Unlike the router and the processes' containers, the disk server mounts a directory of the Docker host.
import { stat } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Disk, DiskChange, DiskOutcome, DiskRule, LastWrite, RuleHit, Uncovered } from "../../disks/disks.ts";
import { docker } from "../../host/docker.ts";
import type { ClusterProcess } from "../../process.ts";
import type { Spared, Watched } from "./compose/service-disks.ts";
import { diskServerArguments, type Engine } from "./create-arguments.ts";
import { type Commands, DISK_SERVER, type DiskUse } from "./disks/protocol.ts";
import { hasDisk } from "./plan.ts";
import { Sidecar } from "./sidecar.ts";

/** @internal */
export class ContainerDisks {
  readonly #engine: Engine;
  readonly #sidecar: Sidecar<Commands>;
  /** The directory in which Docker stores its volumes. */
  #volumes: Promise<string> | undefined;
  /** The paths of the lossy disks that `verify` has found mounted in a container. */
  readonly #seen = new Set<string>();

  /** The cluster's Docker volumes must exist. They are created with the router container, which mounts them all. */
  constructor(engine: Engine) {
    this.#engine = engine;
    this.#sidecar = new Sidecar(engine.project.nameOf(DISK_SERVER));
  }

  async of(processes: readonly Pick<ClusterProcess, "id" | "name" | "role">[]): Promise<Disk[]> {
    const volumes = await this.#findVolumes();
    return processes.filter(hasDisk).map(({ id, name, role }) => {
      const path = join(volumes, `${this.#engine.project.name}_${name}`, "_data");
      return { machine: id, path, prefix: "", isNode: role === "client" };
    });
  }

  async change(disks: readonly Disk[], change: DiskChange): Promise<DiskOutcome> {
    try {
      if (!(await this.#sidecar.responds()))
        await this.#sidecar.start(diskServerArguments(this.#engine, await this.#findVolumes()));
      if (change.kind === "mount") return await this.#sidecar.client.call("changeDisks", disks, change);
    } catch (cause) {
      const needs = this.#engine.plan.lossyDisks
        ? "lossy disks need a container with CAP_SYS_ADMIN, /dev/fuse, the host's PID namespace and a shared mount of the engine's volumes"
        : "corrupt needs a container that mounts the engine's volumes";
      const remedy =
        "Allow that in the engine, use an engine that runs as root on Linux, or remove an outdated steppe:dev image. crash needs no such container";
      throw new Error(`${needs}, on Node 26.10 or newer (${(cause as Error).message}). ${remedy}.`, { cause });
    }
    return await this.#sidecar.client.call("changeDisks", disks, change);
  }

  impair(rules: readonly DiskRule[], halting: readonly string[]): Promise<RuleHit[]> {
    return this.#sidecar.client.call("impairDisks", rules, halting);
  }

  /**
   * Rejects if a container sees the underlying directory instead of its lossy disk. Docker may accept a shared mount
   * without propagating it.
   */
  async verify(uses: readonly DiskUse[]): Promise<void> {
    const answers = await this.#sidecar.client.call("areMounted", uses);
    for (const [n, { disk }] of uses.entries()) {
      if (answers[n] === true) this.#seen.add(disk.path);
      if (answers[n] !== false) continue;
      throw new Error(
        `${disk.prefix || "the data directory"} of ${disk.machine} is not on its lossy disk, so power-loss would lose nothing. The Docker engine does not propagate mounts between containers, as may be so in Docker Desktop: use an engine on Linux. corrupt works without -lossy-disks.`,
      );
    }
  }

  /** Adds the last writes to each mount that may hold no data. */
  withWrites(spared: readonly Spared[]): Promise<Uncovered[]> {
    return Promise.all(
      spared.map(async ({ watched, ...uncovered }) => {
        // Without an answer, the mount counts as written.
        const lastWrites = watched && (await this.#lastWrites(watched).catch(() => undefined));
        return { ...uncovered, ...(lastWrites && { lastWrites }) };
      }),
    );
  }

  hasSeen({ path }: Disk): boolean {
    return this.#seen.has(path);
  }

  async #lastWrites({ machine, path, target, isVolume }: Watched): Promise<LastWrite[] | null> {
    if (isVolume) return this.#engine.plan.lossyDisks ? await this.#sidecar.client.call("lastWrites", path) : null;
    return [{ machine, path: target, time: (await stat(path)).mtime.toISOString() }];
  }

  #findVolumes(): Promise<string> {
    const inspect = () => docker("volume", "inspect", "--format={{.Mountpoint}}", `${this.#engine.project.name}_code`);
    this.#volumes ??= inspect().then((path) => dirname(dirname(path)));
    return this.#volumes;
  }
}
