// Each mutant's rate of detection: measured from seed 1 on, recorded in `rates.jsonl`, and defended by the tests.
import { readFileSync, writeFileSync } from "node:fs";
import { onThreads, type Player } from "../pool.ts";
import { MUTANTS } from "./list.ts";

const FILE = new URL("rates.jsonl", import.meta.url);

/** A measurement ends at this many catches, so that the runs are spent on the mutants that are hard to catch. */
const CATCHES = 5;
const SEEDS_MAX = 60;

export interface Rate {
  readonly name: string;
  /** How many seeds were tried. */
  readonly seeds: number;
  /** The seeds that caught the mutant. */
  readonly caughtIn: readonly number[];
}

export function recordedRates(): Map<string, Rate> {
  const lines = readFileSync(FILE, "utf8").split("\n").filter(Boolean);
  return new Map(lines.map((line): Rate => JSON.parse(line)).map((rate) => [rate.name, rate]));
}

/** Tries the seeds in order, until `catches` of them have caught the mutant. */
export async function detect(player: Player, name: string, seeds: readonly number[], catches: number): Promise<Rate> {
  const mutant = MUTANTS.get(name);
  if (mutant === undefined) throw new Error(`no mutant "${name}"`);
  const caughtIn: number[] = [];
  let tried = 0;
  for (const seed of seeds) {
    if (caughtIn.length === catches) break;
    tried += 1;
    const plan = mutant.plan(seed);
    const { failures } = await player.run({ plan, mutant: name });
    // Other failures are misses: snapshots use the real `apply`, so a mutant may fail on a snapshot first.
    const counted = (plan.failover ?? plan.singleton) ? failures.slice(0, 1) : failures;
    if (counted.some(({ check }) => mutant.caughtBy.includes(check))) caughtIn.push(seed);
  }
  return { name, seeds: tried, caughtIn };
}

/**
 * The seeds among which the recorded number of catches must occur again. Any change to the product can reorder a run's
 * events, and so change which seeds catch a mutant. To tell that from a decay, they leave room for four times the
 * recorded misses, and ten more. The recorded catches come first, which only saves time.
 */
export function seedsToDefend({ seeds, caughtIn }: Rate): number[] {
  const misses = seeds - caughtIn.length;
  return [...new Set([...caughtIn, ...firstSeeds(caughtIn.length + 4 * misses + 10)])];
}

export function firstSeeds(length: number): number[] {
  return Array.from({ length }, (_, n) => n + 1);
}

/** Measures and records the mutants whose names contain `only`. Resolves with whether all of them were caught. */
export async function recordRates(only: string, threads: number, say: (line: string) => void): Promise<boolean> {
  const rates = recordedRates();
  const names = [...MUTANTS.keys()];
  const chosen = names.filter((name) => name.includes(only));
  if (chosen.length === 0) say(`no mutant's name contains "${only}"`);
  await onThreads(chosen, threads, async (name, thread) => {
    const rate = await detect(thread, name, firstSeeds(SEEDS_MAX), CATCHES);
    say(`${describeRate(rate).padEnd(8)} (was ${describeRate(rates.get(name))})  ${name}`);
    rates.set(name, rate);
    // Written after each mutant, so that an interrupted measurement keeps its results.
    writeFileSync(FILE, names.map((it) => (rates.has(it) ? `${JSON.stringify(rates.get(it))}\n` : "")).join(""));
  });
  return chosen.length > 0 && chosen.every((name) => rates.get(name)?.caughtIn.length);
}

export function describeRate(rate: Rate | undefined): string {
  return rate === undefined ? "not recorded" : `${rate.caughtIn.length} of ${rate.seeds}`;
}
