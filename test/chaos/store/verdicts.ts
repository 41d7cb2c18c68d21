// Compares what Steppe said of a variant with what the table expects.
import type { ExpectationResult } from "@steppe/chaos";
import { type Kind, VARIANTS, type VariantName } from "./variants.ts";

/** Each matches `WORKLOAD: TEXT` of a violation. */
const KINDS: Readonly<Record<Kind, RegExp>> = {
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
};

export interface Judged {
  readonly verdict: string;
  readonly expectations: readonly ExpectationResult[];
}

/** Each as `WORKLOAD: TEXT`. */
export function violationsOf({ expectations }: Judged): string[] {
  return expectations.flatMap(({ name, violations }) => violations.map(({ text }) => `${name.split(":")[0]}: ${text}`));
}

/** How the result differs from the table, if it does. */
export function surpriseOf(name: VariantName, result: Judged): string | undefined {
  const { kind } = VARIANTS[name];
  const violations = violationsOf(result);
  if (kind === undefined ? result.verdict === "passed" : violations.some((it) => KINDS[kind].test(it))) return;
  return `expected ${kind === undefined ? "a pass" : `"${kind}"`}, but got ${violations.join(" | ") || result.verdict}`;
}
