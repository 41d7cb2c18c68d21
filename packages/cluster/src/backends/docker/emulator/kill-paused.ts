// Docker kills a paused container by signalling its main process and resuming all processes. The other processes then
// run until the main process has exited, which is long enough to flush a buffer that a crash should lose. So they are
// sent SIGKILL first.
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
 * Kills all but the main process of each paused container. Docker must kill the main process, or the restart policy
 * would apply. Skips containers started with `--rm`, which a `crash` fault only pauses, because a kill would delete
 * them.
 */
export async function killPaused(containers: readonly string[]): Promise<void> {
  const all = await Promise.all(containers.map((id) => getFromEngine<Container>(`/containers/${id}/json`)));
  const paused = all.filter(({ State, HostConfig }) => State?.Paused && !HostConfig.AutoRemove);
  for (const pid of namesIn("/proc").map(Number).filter(Number.isInteger)) {
    const cgroups = orEmpty(() => readFileSync(`/proc/${pid}/cgroup`, "utf8"));
    if (paused.some(({ Id, State }) => cgroups.includes(Id) && pid !== State?.Pid)) sendSignal(pid, "SIGKILL");
  }
}
