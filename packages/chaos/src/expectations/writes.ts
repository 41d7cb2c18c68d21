// Limits on the cluster's own acknowledged writes. The ledger has already compared them with the regions' state.
import { COUNT, orUnlimited } from "../schema/field-types.ts";
import { type ChaosResult, type ExpectationResult, expectationOf, unchecked } from "../schema/result.ts";
import type { Expectations } from "../schema/scenario.ts";

const LIMIT = orUnlimited(COUNT);

export const WRITE_EXPECTATIONS = [
  { option: "max_lost_writes", field: ["maxLostWrites", LIMIT], kind: "lost", byDefault: 0 },
  { option: "max_doubled_writes", field: ["maxDoubledWrites", LIMIT], kind: "doubled", byDefault: 0 },
  { option: "max_unchecked_writes", field: ["maxUncheckedWrites", LIMIT], kind: "unchecked", byDefault: Infinity },
] as const;

export function judgeWrites(
  limits: Expectations,
  { ledger, startedAt, durationMs }: Pick<ChaosResult, "ledger" | "startedAt" | "durationMs">,
): ExpectationResult[] {
  const onTimeline = (time: string): number =>
    Math.min(Math.max(Date.parse(time) - Date.parse(startedAt), 0), durationMs);
  return WRITE_EXPECTATIONS.flatMap(({ field: [property], kind, byDefault }): ExpectationResult | [] => {
    const limit = limits[property] ?? byDefault;
    if (limit === Infinity) return [];
    const name = `${limit === 0 ? "no" : `at most ${limit}`} ${kind} writes to Steppe's own state`;
    const expectation = expectationOf("own-writes", [kind], name);
    if (ledger === undefined) return unchecked(expectation, "acknowledged writes were not checked");
    if (ledger.acknowledged === 0 && ledger[kind] === 0) return unchecked(expectation, "no write was acknowledged");
    const unknown = kind === "unchecked" ? 0 : ledger.unchecked;
    const observed = `${ledger[kind]} ${kind} of ${ledger.acknowledged} acknowledged${unknown > 0 ? `, ${unknown} unchecked` : ""}`;
    if (ledger[kind] + unknown <= limit) return { ...expectation, status: "held", observed, violations: [] };
    if (ledger[kind] <= limit) return unchecked(expectation, observed);
    const found = ledger.findings
      .filter((it) => it.kind === kind)
      .map(({ time, text }) => ({ atMs: onTimeline(time), text }));
    const violations = found.length > 0 ? found : [{ atMs: durationMs, text: `${ledger[kind]} ${kind}` }];
    return { ...expectation, status: "violated", observed, violations };
  });
}
