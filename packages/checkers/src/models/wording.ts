// How values from a user's service, and counts, appear in texts.
import type { Outcome } from "../history.ts";

const QUOTED_LENGTH_MAX = 40;

/** JSON leaves these as they are, but a terminal acts on them: controls, direction marks and line separators. */
const INVISIBLE = /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}]/gu;

export const ENDINGS: Readonly<Record<Outcome, string>> = {
  ok: "was acknowledged",
  failed: "failed",
  unknown: "had an unknown outcome",
};

/** As JSON, abbreviated if long. */
export function quote(value: string | number | null): string {
  const isLong = typeof value === "string" && value.length > QUOTED_LENGTH_MAX;
  // Both ends, since generated values tend to differ in only one.
  const shown = isLong ? `${value.slice(0, 24)}…${value.slice(-12)}` : value;
  return JSON.stringify(shown).replace(INVISIBLE, (it) => `\\u${it.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** `1 value`, `1,200 values`. */
export function count(n: number, noun: string): string {
  return `${figure(n)} ${noun}${n === 1 ? "" : "s"}`;
}

export function figure(n: number): string {
  return n.toLocaleString("en-US");
}

/** The end of a sentence about the first of `n` cases. */
export function firstOf(n: number, noun: string): string {
  return n === 1 ? "." : ` (the first of ${count(n, noun)}).`;
}
