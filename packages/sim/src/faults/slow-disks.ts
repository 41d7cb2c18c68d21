// Disks that take 100 ms to 2 s for every sync: under the servers' journals, under the log's store, or under both.
import type { SeededRandom } from "../kernel/random.ts";
import type { RegionShape } from "../world/world.ts";
import { drawWindow } from "./episodes.ts";
import type { Durability, Fault } from "./faults.ts";

/** The shortest sync that a fault draws, and that a run counts as slow. */
export const SLOW_SYNC_MS = 100;
const SLOWEST_SYNC_MS = 2000;
/** The election in which a NATS node with a slow disk hands over the log. */
const HANDOVER_MS = 300;
/** The fraction of plans that have slow disks. */
const SHARE = 0.5;

/** May slow one disk of a region, or all of them, and cut the power under slow journals. */
export function drawSlowDisks(
  random: SeededRandom,
  regions: readonly RegionShape[],
  durability: Durability,
  fromMs: number,
  untilMs: number,
): Fault[] {
  if (!random.chance(SHARE)) return [];
  const { name: region, servers } = random.pick(regions);
  const when = drawWindow(random, fromMs, untilMs);
  // Log-uniform, so that about as many syncs are below 450 ms as above.
  const syncMs = Math.round(SLOW_SYNC_MS * (SLOWEST_SYNC_MS / SLOW_SYNC_MS) ** random.fraction());
  const journal = (server: string): Fault => {
    return { kind: "slow-disk", machine: `${region}-${server}`, leastMs: syncMs, byMs: syncMs, ...when };
  };
  const journals = Array.from({ length: servers }, (_, n) => journal(`server${n}`));
  const stores: Fault = { kind: "bad-log", region, syncMs, ...when };
  // A slow NATS follower delays nothing, so one slow store matters only until its node stops leading the log.
  const ledMs = Math.round(when.forMs / 2);
  const oneStore: Fault[] = [
    { ...stores, forMs: ledMs },
    { kind: "leader-change", region, kept: random.fraction(), lag: 0, atMs: when.atMs + ledMs, forMs: HANDOVER_MS },
  ];
  if (durability === "log") return random.pick([oneStore, [stores]]);
  const faults = random.pick([
    oneStore,
    [stores],
    [journal("leader")],
    [random.pick(journals)],
    journals,
    [stores, ...journals],
  ]);
  // A power loss tears a write only while it is being synced, which on a fast disk is hardly ever.
  const atMs = Math.round(when.atMs + random.between(0.5, 1) * when.forMs);
  const isCut = faults.some(({ kind }) => kind === "slow-disk") && random.chance(0.7);
  return isCut ? [...faults, { kind: "blackout", region, atMs, forMs: Math.min(1000, untilMs - atMs) }] : faults;
}
