// Lets a new allocation wait for stopping allocations that still have what it needs. The servers give that room away
// early in three cases: a plan reuses what it stops or preempts, a purge deletes allocations at once, and a node that
// was thought down returns with its lost allocations running.

import { pause } from "@steppe/concurrency";
import { type Clock, coreSpeed, givenPorts, groupResources, type Logger } from "@steppe/model";
import type { Node } from "@steppe/proto";
import type { Allocation, AllocHook, Neighbour, PrerunRequest } from "../hook.ts";
import type { TaskPlace } from "../task-context.ts";
import { longestStopMs } from "./previous.ts";

/** The time allowed for poststop tasks and cleanup. A poststop task may never end, and must not block the node. */
const POSTSTOP_MS = 15_000;

export class RoomHook implements AllocHook {
  /** Whether the allocation's tasks may have started. Others wait only for such allocations, so no wait is circular. */
  isTaken = false;
  readonly #alloc: Allocation;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #stopped = new AbortController();

  constructor(alloc: Allocation, { clock, logger }: { readonly clock: Clock; readonly logger: Logger }) {
    this.#alloc = alloc;
    this.#clock = clock;
    this.#logger = logger;
  }

  async prerun({ neighbours, signal }: PrerunRequest): Promise<void> {
    while (!signal.aborted && !this.#stopped.signal.aborted) {
      const rivals = inTheWay(this.#alloc.place, neighbours());
      if (rivals.length > 0 && (await this.#awaitOne(rivals, signal))) continue;
      this.isTaken = true;
      return;
    }
  }

  initialized(): void {
    this.isTaken = true;
  }

  prekill(): void {
    this.#stopped.abort();
  }

  /** Waits until one of the rivals has ended, or this allocation is stopped. Returns false if neither happens in time. */
  async #awaitOne(rivals: readonly Neighbour[], signal: AbortSignal): Promise<boolean> {
    const stopping = rivals.map(({ place }) => place.assigned.ID);
    this.#logger.info({ stopping }, "waiting for stopping allocations to free their resources");
    const ended = new AbortController();
    for (const rival of rivals) void rival.ended.then(() => ended.abort());
    const limitMs = POSTSTOP_MS + Math.max(...rivals.map(({ place }) => longestStopMs(place.group)));
    const isLate = await pause(this.#clock, limitMs, AbortSignal.any([signal, this.#stopped.signal, ended.signal]));
    if (isLate) this.#logger.warn({ stopping }, "starting although stopping allocations still hold resources");
    return !isLate;
  }
}

/** The stopping neighbours that the allocation has to wait for: all of them, while the node has too little room. */
function inTheWay(place: TaskPlace, neighbours: readonly Neighbour[]): Neighbour[] {
  const leaving = neighbours.filter(({ occupancy }) => occupancy === "leaving");
  if (leaving.length === 0) return leaving;
  const present = neighbours.filter(({ occupancy }) => occupancy !== "none").map((it) => it.place);
  return fits(place.node, [place, ...present]) ? leaving.filter((it) => collides(place, it.place)) : leaving;
}

function fits({ NodeResources: all, ReservedResources: reserved }: Node, places: readonly TaskPlace[]): boolean {
  let cpu = (all?.Cpu?.CpuShares ?? 0) - (reserved?.Cpu?.CpuShares ?? 0);
  let memoryMb = (all?.Memory?.MemoryMB ?? 0) - (reserved?.Memory?.MemoryMB ?? 0);
  let diskMb = (all?.Disk?.DiskMB ?? 0) - (reserved?.Disk?.DiskMB ?? 0);
  for (const { group } of places) {
    const needs = groupResources(group);
    cpu -= needs.cpu + needs.cores * coreSpeed(all);
    memoryMb -= needs.memoryMb;
    diskMb -= needs.diskMb;
  }
  return Math.min(cpu, memoryMb, diskMb) >= 0;
}

function collides(next: TaskPlace, holder: TaskPlace): boolean {
  const held = new Set(claimsOf(holder).map(({ key }) => key));
  const heldAlone = new Set(volumesOf(holder).flatMap(({ key, isShared }) => (isShared ? [] : key)));
  return claimsOf(next).some(({ key, isShared }) => (isShared ? heldAlone : held).has(key));
}

interface Claim {
  readonly key: string;
  /** A port with `ignore_collision`, or a volume that allows several writers. */
  readonly isShared: boolean;
}

function claimsOf(place: TaskPlace): Claim[] {
  const { Claims } = place.assigned;
  const ports = givenPorts(place.group, Claims).map((it) => ({
    key: `port ${it.hostIp}:${it.value}`,
    isShared: it.shared,
  }));
  const devices = (Claims?.Devices ?? []).flatMap(({ Vendor, Type, Name, DeviceIDs }) =>
    DeviceIDs.map((id) => `device ${Vendor}/${Type}/${Name}/${id}`),
  );
  const cores = (Claims?.Cores ?? []).map((core) => `core ${core}`);
  return [...ports, ...volumesOf(place), ...[...devices, ...cores].map((key) => ({ key, isShared: false }))];
}

/** The host volumes that the allocation writes. */
function volumesOf({ group, assigned }: TaskPlace): Claim[] {
  return Object.values(group.Volumes)
    .filter(({ Type, ReadOnly }) => Type === "host" && !ReadOnly)
    .map(({ Source, PerAlloc, AccessMode }) => ({
      key: `volume ${Source}${PerAlloc ? `[${assigned.NameIndex}]` : ""}`,
      isShared: AccessMode !== "single-node-single-writer",
    }));
}
