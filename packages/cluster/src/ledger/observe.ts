import type { LedgerSummary } from "./summary.ts";
import type { RegionView } from "./views.ts";
import { type Availability, Watch } from "./watch.ts";

/** How an action affected a region's writes. */
export interface Effect extends Availability {
  /**
   * Acknowledged writes newly found to be lost, including ones from before the action. Undefined if the region is
   * unavailable.
   */
  readonly lost: number | undefined;
}

interface Steps<Seen> {
  readonly action: () => unknown;
  /** Runs once the regions have settled, while they are still being written to. */
  readonly inspect: (watches: readonly Watch[]) => Promise<Seen>;
  /** Whether the action can bring back a region that took no writes before it. Default: yes. */
  readonly mayRecover?: (region: RegionView) => boolean;
  /** From which length a gap without any failure counts as an outage. */
  readonly stallMs: (region: RegionView) => number;
}

/** Shorter gaps also occur on a busy machine without any fault. */
export const STALL_MS = 1_000;

/**
 * Sends test writes to each region while `action` runs, waits for the regions that can recover, and resolves with the
 * effect on each. `regions` are `Region` objects.
 */
export async function observe(regions: readonly RegionView[], action: () => unknown): Promise<Effect[]> {
  return (await observeSteps(regions, { action, inspect: async () => undefined, stallMs: () => STALL_MS })).effects;
}

export async function observeSteps<Seen>(
  regions: readonly RegionView[],
  steps: Steps<Seen>,
): Promise<{ effects: Effect[]; seen: Seen; summaries: LedgerSummary[] }> {
  const ledgers = [...new Set(regions.map(({ cluster }) => cluster.ledger))];
  const lostBefore = regions.map(({ cluster, name }) => cluster.ledger.knownLost(name));
  const watching = watch(regions, steps);
  // The check also deletes the test variables, so it follows a failed action too.
  await watching.catch(() => undefined);
  const summaries = await Promise.all(ledgers.map((ledger) => ledger.check()));
  const { results, seen } = await watching;
  const effects = regions.map(({ cluster, name }, n): Effect => {
    const counts = summaries[ledgers.indexOf(cluster.ledger)]?.regions.find(({ region }) => region === name);
    const lost = counts?.wasAsked ? Math.max(0, counts.lost - (lostBefore[n] ?? 0)) : undefined;
    return { ...(results[n] as Availability), lost };
  });
  return { effects, seen, summaries };
}

async function watch<Seen>(
  regions: readonly RegionView[],
  { action, inspect, stallMs, mayRecover = () => true }: Steps<Seen>,
): Promise<{ results: Availability[]; seen: Seen }> {
  const watches = regions.map((region) => new Watch(region));
  try {
    await Promise.all(watches.map((it) => it.begin()));
    const start = performance.now();
    await action();
    await Promise.all(watches.map((it) => it.settle(mayRecover(it.region))));
    const seen = await inspect(watches);
    const end = performance.now();
    return { results: watches.map((it) => it.result([start, end], stallMs(it.region))), seen };
  } finally {
    await Promise.all(watches.map((it) => it.stop()));
  }
}
