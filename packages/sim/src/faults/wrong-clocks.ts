// A server's wall clock is hours or a year off, and is then corrected.
import { DAY, HOUR, MILLISECOND } from "@steppe/model";
import type { SeededRandom } from "../kernel/random.ts";
import type { RegionShape } from "../world/world.ts";
import { drawWindow } from "./episodes.ts";
import type { Fault } from "./faults.ts";

const OFFSETS_MS = [3 * HOUR, -3 * HOUR, 365 * DAY, -365 * DAY].map((ns) => ns / MILLISECOND);
/** The fraction of plans that have a wrong clock. */
const SHARE = 0.5;

export function drawWrongClocks(
  random: SeededRandom,
  regions: readonly RegionShape[],
  fromMs: number,
  untilMs: number,
): Fault[] {
  if (!random.chance(SHARE)) return [];
  const { name, servers } = random.pick(regions);
  const machine = `${name}-${random.pick(["leader", `server${random.below(servers)}`])}`;
  const { atMs, forMs } = drawWindow(random, fromMs, untilMs);
  // For a write or two, or for many.
  return [{ kind: "wrong-clock", machine, ms: random.pick(OFFSETS_MS), atMs, forMs: random.pick([300, forMs, forMs]) }];
}
