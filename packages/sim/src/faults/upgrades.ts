import type { SeededRandom } from "../kernel/random.ts";
import type { RegionShape } from "../world/world.ts";
import type { Fault } from "./faults.ts";

/**
 * The machine starts the run as an old release, whose log format has version `from`, and is restarted as the current
 * release.
 */
export interface Upgrade {
  readonly kind: "upgrade";
  readonly machine: string;
  readonly from: 1 | 4;
}

/** Upgrades all servers and workers in random order. Some are first down for a while, and return on the old version. */
export function drawUpgrades(
  random: SeededRandom,
  regions: readonly RegionShape[],
  fromMs: number,
  untilMs: number,
): Fault[] {
  // With several regions, clients queue writes for unreachable regions, which version 1 of the log format does not
  // support.
  const from = regions.length === 1 && random.chance(0.6) ? 1 : 4;
  const named = (prefix: string, length: number) => Array.from({ length }, (_, n) => `${prefix}${n}`);
  return regions
    .flatMap(({ name, servers, workers }) => [...named(`${name}-server`, servers), ...named(`${name}-worker`, workers)])
    .flatMap((machine): Fault[] => {
      const upgrade = { kind: "upgrade", machine, from, forMs: 500 } as const;
      if (random.chance(0.7)) return [{ ...upgrade, atMs: Math.round(random.between(fromMs, untilMs - 500)) }];
      return [
        { kind: "crash", machine, atMs: fromMs, forMs: untilMs - fromMs - 3000 },
        { ...upgrade, atMs: untilMs - 500 },
      ];
    });
}
