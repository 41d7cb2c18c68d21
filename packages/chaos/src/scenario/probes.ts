import { formatDuration } from "@steppe/cluster";
import { inContext, requireOne } from "../errors.ts";
import { checkFields } from "../schema/field-types.ts";
import type { Probe, ProbeLimits } from "../schema/scenario.ts";
import type { PlannedProbe, ProbeKind } from "../workloads/probe-kind.ts";
import { kindOf, PROBE_KINDS } from "../workloads/probe-kinds.ts";
import { FIELDS } from "./fields.ts";

const REQUEST_PACE = { intervalMs: 200, timeoutMs: 2_000 } as const;

/** A string is a probe as `-probe` takes it. `from` applies unless the probe has a place of its own. */
export function planProbe(given: string | Probe, limits: ProbeLimits, from?: string): PlannedProbe {
  const probe = typeof given === "string" ? (PROBE_KINDS.map((it) => it.parse?.(given)).find(Boolean) as Probe) : given;
  const kind = kindOf(probe);
  const { pace = REQUEST_PACE } = kind;
  const name = probe.name ?? kind.defaultName(probe);
  return inContext(probe, `probe ${JSON.stringify(name)}`, () => {
    checkOptions(probe, kind);
    const placed = from === undefined || hasPlace(probe, kind) ? probe : { ...probe, from };
    const planned = kind.plan?.(placed) ?? placed;
    const { maxLatencyMs = limits.maxLatencyMs ?? 0, intervalMs = pace.intervalMs } = probe;
    const { timeoutMs = Math.max(pace.timeoutMs, 2 * maxLatencyMs) } = probe;
    if (timeoutMs > maxLatencyMs) return { ...planned, name, intervalMs, timeoutMs };
    throw new Error(
      `its timeout (${formatDuration(timeoutMs)}) must be longer than its latency limit (${formatDuration(maxLatencyMs)})`,
    );
  });
}

/** A function runs in this process. The `region` of a command places it, while that of a service only narrows the lookup. */
function hasPlace({ from, inside, command, region }: Probe, kind: ProbeKind): boolean {
  return !("from" in kind.fields) || (from ?? inside ?? (command && region)) !== undefined;
}

function checkOptions(probe: Probe, kind: ProbeKind): void {
  checkFields(FIELDS.probe, probe, ["name", "run"]);
  const inFiles = PROBE_KINDS.filter(({ property }) => Object.hasOwn(FIELDS.probe, property));
  const others = PROBE_KINDS.filter((it) => it === kind || !Object.hasOwn(kind.fields, it.property));
  requireOne(listOf(inFiles, "conjunction"), ...others.map(({ property }) => probe[property]));
  for (const [option, [property]] of Object.entries(FIELDS.probe)) {
    const owners = PROBE_KINDS.filter((it) => Object.hasOwn(it.fields, option));
    if (probe[property] === undefined || owners.length === 0 || owners.includes(kind)) continue;
    const hint = option === "region" && "from" in kind.fields ? "; to probe from inside a region, set from" : "";
    throw new Error(`${option} applies only to a ${listOf(owners, "disjunction")} probe${hint}`);
  }
}

function listOf(kinds: readonly ProbeKind[], type: Intl.ListFormatType): string {
  return new Intl.ListFormat("en-GB", { type }).format(kinds.map(({ property }) => property));
}
