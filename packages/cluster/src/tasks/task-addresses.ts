// Checks whether an address belongs to a task on this machine, without querying the node agents, which may be dead.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { listensAlone } from "../host/listeners.ts";
import { isLocalHost } from "../host/local-host.ts";
import { taskProcesses } from "./task-processes.ts";

/** The part of a node agent's record (packages/node-agent/src/alloc/store.ts) that has addresses. */
interface AllocationRecord {
  readonly assigned: { readonly Claims?: { readonly Ports?: readonly number[] } };
  readonly tasks: Readonly<Record<string, { state: { State: string }; handle?: { address?: string } }>>;
}

/** True for a port that is assigned to a live allocation or that a task listens on, and for a task container's IP. */
export async function isTaskAddress(dataDirs: readonly string[], host: string, port: number): Promise<boolean> {
  const isLocal = isLocalHost(host);
  for (const { assigned, tasks } of (await Promise.all(dataDirs.map(readAllocations))).flat()) {
    const live = Object.values(tasks).filter(({ state }) => state.State !== "dead");
    if (isLocal && live.length > 0 && assigned.Claims?.Ports?.includes(port)) return true;
    if (live.some(({ handle }) => handle?.address === host)) return true;
  }
  return isLocal && listensAlone(port, () => dataDirs.flatMap((dir) => taskProcesses(join(dir, "alloc"))));
}

async function readAllocations(dataDir: string): Promise<AllocationRecord[]> {
  const path = join(dataDir, "client/allocations.db");
  if (!existsSync(path)) return [];
  // Imported lazily, because the library also runs on Node versions without `node:sqlite`.
  const { DatabaseSync } = await import("node:sqlite");
  const db = new DatabaseSync(path, { readOnly: true });
  try {
    return db
      .prepare("SELECT snapshot FROM snapshots")
      .all()
      .map(({ snapshot }) => JSON.parse(String(snapshot)));
  } catch {
    // An agent that is just starting, or whose database is damaged, must not hide the tasks of the others.
    return [];
  } finally {
    db.close();
  }
}
