// Compares Steppe's verdict on a variant with the verdict that `VARIANTS` expects.
import type { ExpectationResult } from "@steppe/chaos";
import { type Kind, NAMES, type Refusal, VARIANTS, type VariantName } from "./variants.ts";

/** For each kind, a pattern for the violation in the form `WORKLOAD: TEXT [KIND]`. */
const KINDS: Readonly<Record<Exclude<Kind, Refusal>, RegExp>> = {
  lost: /^set: .*acknowledged values? (is|are) missing/,
  vanished: /^set: A read returned .*, which is missing from /,
  diverged: /^set: The instances ended with different data/,
  doubled: /^set: .* but a read returned it/,
  "never written": /^(set|register): .*(which no client wrote|whose write failed|which no write can have stored)/,
  "stale read": /^register: A read returned .* after /,
  "lost update": /^register: A cas found /,
  "two holders": /^leader: .* both held the role/,
  "no write": /^(set|register): .* but none of the last .* was acknowledged/,
  "no read": /^(set|register): .* but only .* answered a final read/,
  "no holder": /^leader: .* but no instance claimed the role/,
  "vanished commit": /^lists: .*\[vanished\]$/,
  "partial commit": /^lists: .*\[partial commit\]$/,
  "not isolated": /^lists: .*\[(incompatible order|lost update|G-single|G2)\]$/,
};

/** For each refusal, a pattern for the run's error. */
const REFUSALS: Readonly<Record<Refusal, RegExp>> = {
  "uncovered data": /wrote nothing/,
  "unreadable reply": /INSERT 0 1/,
};

export function isRefusal(kind: Kind | undefined): kind is Refusal {
  return kind !== undefined && kind in REFUSALS;
}

/** The variants whose verdict follows from their history. */
export const JUDGED: readonly VariantName[] = NAMES.filter((it) => !isRefusal(VARIANTS[it].kind));

/** The workload that shows a kind of violation. */
export function workloadOf(kind: Exclude<Kind, Refusal>): string {
  return /\w+/.exec(KINDS[kind].source)?.[0] ?? "";
}

export interface Judged {
  readonly verdict: string;
  readonly error?: string | undefined;
  readonly expectations: readonly ExpectationResult[];
}

/** Formats each violation as `WORKLOAD: TEXT [KIND]`. */
export function violationsOf({ expectations }: Judged): string[] {
  return expectations.flatMap(({ id, violations }) =>
    violations.map(({ text, kind }) => `${id.split("/")[1]}: ${text} [${kind}]`),
  );
}

/** How the result differs from the table, if it does. */
export function surpriseOf(name: VariantName, result: Judged): string | undefined {
  const { kind } = VARIANTS[name];
  const violations = violationsOf(result);
  if (kind === undefined && result.verdict === "passed") return;
  if (
    kind !== undefined &&
    (isRefusal(kind) ? REFUSALS[kind].test(result.error ?? "") : violations.some((it) => KINDS[kind].test(it)))
  )
    return;
  return `expected ${kind === undefined ? "a pass" : `"${kind}"`}, but got ${violations.join(" | ") || result.error || result.verdict}`;
}
