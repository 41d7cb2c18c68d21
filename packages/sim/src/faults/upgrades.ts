import type { SeededRandom } from "../kernel/random.ts";
import type { RegionShape } from "../world/world.ts";
import type { Fault } from "./faults.ts";

/** The machine starts the run as the previous release, and is restarted as the current one. */
export interface Upgrade {
  readonly kind: "upgrade";
  readonly machine: string;
}

/** Upgrades all servers and workers in random order. Some are first down for a while, and return on the old version. */
export function drawUpgrades(
  random: SeededRandom,
  regions: readonly RegionShape[],
  fromMs: number,
  untilMs: number,
): Fault[] {
  const named = (prefix: string, length: number) => Array.from({ length }, (_, n) => `${prefix}${n}`);
  return regions
    .flatMap(({ name, servers, workers }) => [...named(`${name}-server`, servers), ...named(`${name}-worker`, workers)])
    .flatMap((machine): Fault[] => {
      const upgrade = { kind: "upgrade", machine, forMs: 500 } as const;
      if (random.chance(0.7)) return [{ ...upgrade, atMs: Math.round(random.between(fromMs, untilMs - 500)) }];
      return [
        { kind: "crash", machine, atMs: fromMs, forMs: untilMs - fromMs - 3000 },
        { ...upgrade, atMs: untilMs - 500 },
      ];
    });
}
