// Docker kills a paused container by signalling its first process and resuming all of them. The others then run until the
// first has exited, which is long enough to write a buffer whose timer has run out meanwhile. So they get SIGKILL before.
import { readFileSync } from "node:fs";
import { namesIn } from "../../../host/files.ts";
import { orEmpty, sendSignal } from "../../../host/process-table.ts";
import { getFromEngine } from "./engine.ts";

interface Container {
  readonly Id: string;
  /** Absent if the container has been removed. */
  readonly State?: { readonly Pid: number; readonly Paused: boolean };
  readonly HostConfig: { readonly AutoRemove: boolean };
}

/**
 * Leaves the first process to Docker, or a restart policy would apply. Spares a container that was started with `--rm`,
 * which a crash only suspends.
 */
export async function killPaused(containers: readonly string[]): Promise<void> {
  const all = await Promise.all(containers.map((id) => getFromEngine<Container>(`/containers/${id}/json`)));
  const paused = all.filter(({ State, HostConfig }) => State?.Paused && !HostConfig.AutoRemove);
  for (const pid of namesIn("/proc").map(Number).filter(Number.isInteger)) {
    const cgroups = orEmpty(() => readFileSync(`/proc/${pid}/cgroup`, "utf8"));
    if (paused.some(({ Id, State }) => cgroups.includes(Id) && pid !== State?.Pid)) sendSignal(pid, "SIGKILL");
  }
}
