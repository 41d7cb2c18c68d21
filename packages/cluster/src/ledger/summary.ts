import { counted } from "@steppe/model/text";
import { type Entry, isTestVariable } from "./entries.ts";

/** Numbers of writes. Each write in `acknowledged` is also counted in exactly one of the other four fields. */
export interface WriteCounts {
  readonly acknowledged: number;
  /** The region has the write, or it was later overwritten, deleted or garbage-collected. */
  readonly confirmed: number;
  /** The region responds, but no longer has the write. */
  readonly lost: number;
  /** A retry was applied as a second write. */
  readonly doubled: number;
  /** The region is unavailable, the write is still queued, or there is no evidence either way. */
  readonly unchecked: number;
}

/** Describes writes that were lost, were applied twice, or could not be checked. */
export interface Finding {
  readonly kind: "lost" | "doubled" | "unchecked";
  readonly region: string;
  /** When the first of these writes was made, in ISO 8601. */
  readonly time: string;
  readonly text: string;
}

/** The result of reading back the writes that Steppe acknowledged, which the cluster's ledger records. */
export interface LedgerSummary extends WriteCounts {
  /** The counts by region. `wasAsked` is false for a region that was unavailable. */
  readonly regions: readonly (WriteCounts & { readonly region: string; readonly wasAsked?: boolean })[];
  readonly findings: readonly Finding[];
}

export interface CheckedRegion {
  readonly region: string;
  readonly wasAsked: boolean;
  readonly entries: readonly Entry[];
}

/** The maximum number of jobs and variables that one finding names. */
const NAMED_MAX = 5;

export function summarize(regions: readonly CheckedRegion[]): LedgerSummary {
  return {
    ...countWrites(regions.flatMap(({ entries }) => entries)),
    regions: regions.map(({ region, wasAsked, entries }) => ({ region, ...countWrites(entries), wasAsked })),
    findings: regions.flatMap(findingsOf),
  };
}

export function countWrites(entries: readonly Entry[]): WriteCounts {
  const counts = { acknowledged: 0, confirmed: 0, lost: 0, doubled: 0, unchecked: 0 };
  for (const { count, verdict = "unchecked", rolledBack = 0, doubled } of entries) {
    const twice = doubled !== undefined && count > rolledBack ? 1 : 0;
    counts.acknowledged += count;
    counts.doubled += twice;
    counts.lost += rolledBack;
    counts[verdict] += count - twice - rolledBack;
  }
  return counts;
}

function findingsOf({ region, wasAsked, entries }: CheckedRegion): Finding[] {
  const finding = (kind: Finding["kind"], among: readonly Entry[], describe: (writes: string) => string): Finding[] => {
    const found = among.filter((entry) => countWrites([entry])[kind] > 0);
    if (found[0] === undefined) return [];
    const writes = `${counted(countWrites(found)[kind], "write")} (${namesOf(found)})`;
    return [{ kind, region, time: found[0].time, text: describe(writes) }];
  };
  const queued = entries.filter(({ queue }) => queue !== undefined);
  const applied = entries.filter(({ queue }) => queue === undefined);
  return [
    ...finding("lost", applied, (writes) => `${region} lost ${writes}.`),
    ...entries.flatMap(({ time, doubled: text }): Finding[] => (text ? [{ kind: "doubled", region, time, text }] : [])),
    ...finding("unchecked", applied, (writes) =>
      wasAsked
        ? `Could not determine whether ${region} still has ${writes}.`
        : `${region} is unavailable, so ${writes} could not be checked.`,
    ),
    ...finding("unchecked", queued, (writes) => `Queued for ${region}, and not yet confirmed as applied: ${writes}.`),
  ];
}

function namesOf(entries: readonly Entry[]): string {
  const users = entries.filter((entry) => !isTestVariable(entry));
  const names = [...new Set(users.map(nameOf))];
  const more = names.length > NAMED_MAX ? [`${names.length - NAMED_MAX} more`] : [];
  return [...names.slice(0, NAMED_MAX), ...more, ...(users.length < entries.length ? ["test writes"] : [])].join(", ");
}

function nameOf({ kind, namespace, name }: Entry): string {
  return `${kind} ${JSON.stringify(name)}${namespace === "default" ? "" : ` in namespace ${namespace}`}`;
}
