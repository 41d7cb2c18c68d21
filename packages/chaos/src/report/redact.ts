// Takes secrets out of the report's structured files. A short secret may equal a key, a number or a word such as `passed`,
// so only strings are masked, and of those not the ones whose words the format prescribes.
import { createHmac, randomBytes } from "node:crypto";
import { REDACTED, redact, type Secrets } from "@steppe/cluster";
import { quote } from "../scenario/format.ts";

const STRING = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"/g;
/** The fields of results, and of histories, that never hold the user's text. */
const FIXED_FIELDS = new Set(
  "verdict kind status state model type effect startedAt time leader allocations op outcome isolation report".split(
    " ",
  ),
);
const STEP_KINDS = ["read", "append"];

export function redactJson<T>(value: T, secrets: Secrets): T {
  const masked = stringifyWith(value, (text, key) => (key === "scenario" ? redactScenario : redact)(text, secrets));
  return JSON.parse(masked);
}

/** The strings of a scenario file have JSON's escapes. The second pass finds a token by the name in the string before it. */
export function redactScenario(text: string, secrets: Secrets): string {
  const inString = (literal: string): string => {
    const value = (JSON.parse(literal) as string).replace(/([$%])\1\{/g, "$1{");
    const masked = redact(value, secrets);
    return masked === value ? literal : quote(masked);
  };
  return redact(text.replace(STRING, inString), []);
}

/**
 * Redacts lines of a history so that different secrets stay different, as its values must. The random key prevents
 * guessing.
 */
export function historyRedactor(secrets: Secrets): (lines: string) => string {
  const key = randomBytes(32);
  const tagged = (secret: string): string =>
    `${REDACTED}#${createHmac("sha256", key).update(secret).digest("hex").slice(0, 16)}`;
  const inString = (text: string): string => (STEP_KINDS.includes(text) ? text : redact(text, secrets, tagged));
  return (lines) =>
    redact(lines, secrets) === lines
      ? lines
      : lines.replace(/[^\n]+/g, (it) => stringifyWith(JSON.parse(it), inString));
}

function stringifyWith(value: unknown, mask: (text: string, key: string) => string): string {
  return JSON.stringify(value, (key, it) => (typeof it === "string" && !FIXED_FIELDS.has(key) ? mask(it, key) : it));
}
