// The directories in which a process on this machine, and its tasks, store data.
import { realpathSync, statSync } from "node:fs";
import { join } from "node:path";
import type { Disk } from "../../disks/disks.ts";
import { isBlock } from "../../topology/agent-config.ts";
import type { AgentConfig } from "../../topology/options.ts";
import type { ProcessPlan } from "../../topology/topology.ts";

/**
 * The process's data directory and writable host volumes. `folder` is the cluster's directory, and `config` is the
 * user's configuration for the process.
 */
export function disksOf({ id, role }: Pick<ProcessPlan, "id" | "role">, folder: string, config: AgentConfig): Disk[] {
  if (role === "worker") return [];
  const path = join(realpathSync(folder), id, "data");
  return [
    { machine: id, path, prefix: "", isNode: role === "client" },
    ...[...new Set(hostVolumesIn(config))].map((it) => ({ machine: id, path: it, prefix: it, isNode: false })),
  ];
}

/**
 * Returns `disks`. Throws if another machine shares one of them, because a disk fault would then damage that machine's
 * data while it still runs.
 */
export function rejectSharedVolumes(disks: Disk[], all: readonly Disk[]): Disk[] {
  for (const { machine, path } of disks) {
    const other = all.find((it) => it.machine !== machine && `${it.path}/`.startsWith(`${path}/`));
    if (other !== undefined)
      throw new Error(
        `${machine} shares the host volume ${path} with ${other.machine}, but a fault of disks needs each node to have its own`,
      );
  }
  return disks;
}

/** The directories of the writable host volumes. In JSON configuration, any block may be a list of blocks. */
function hostVolumesIn({ client }: AgentConfig): string[] {
  const blocksIn = (value: unknown): AgentConfig[] => [value].flat().filter(isBlock);
  return blocksIn(client)
    .flatMap(({ host_volume, host_volumes_dir }) => [
      ...blocksIn(host_volume).flatMap((named) => Object.values(named).flatMap(blocksIn)),
      { path: host_volumes_dir },
    ])
    .flatMap(({ path, read_only }) => (typeof path === "string" && !read_only ? path : []))
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isDirectory())
    .map((path) => realpathSync(path));
}
