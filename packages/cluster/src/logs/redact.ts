// Reports and logs are uploaded from CI and attached to tickets, so secrets are taken out of everything in them.
import { type Mask, maskOf, REDACTED } from "./mask.ts";

export type Secrets = readonly (string | undefined)[];

/** Secrets that nobody has declared, such as those that a task prints. The first group is kept. */
const PATTERNS: readonly RegExp[] = [
  // An ACL token is a UUID like any ID: only its label gives it away.
  /((?:(?:nomad[-_]|steppe[-_]|\s--?)token|secret[ _]?id)[\\"' :=]{1,24})[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/gi,
  /(authorization[\\"' :=]{1,8}(?:bearer|basic) )[\w.~+/=-]+/gi,
  // A JSON Web Token, such as a workload identity.
  /(^|[^\w-])eyJ[\w-]+\.eyJ[\w-]+\.[\w-]+/g,
  // The last two skip a reference such as `$NAME`, and never reach past the end of a string in JSON or HCL.
  /((?:PASSWORD|[Pp]assword|PASSWD|SECRET|TOKEN|(?:API|ACCESS|SECRET|PRIVATE)_KEY)=(?:\\{0,3}["'])?)(?![$[\]{}<(%=:])[^\s"'`\\&;,)]+/g,
  /(:\/\/[^\s:/@"\\]*:)(?![$[{])[^\s/"\\]+(?=@)/g,
];

const masks = new WeakMap<Secrets, Mask>();

/** Replaces each secret with what `replace` returns for it. */
export function redact(text: string, secrets: Secrets, replace = (_found: string): string => REDACTED): string {
  const mask = masks.get(secrets) ?? maskOf(secrets.filter((it) => it !== undefined));
  masks.set(secrets, mask);
  return PATTERNS.reduce(
    (rest, pattern) => rest.replace(pattern, (match, label: string) => label + replace(match.slice(label.length))),
    mask(text, replace),
  );
}

/** Latin-1 maps bytes to characters one to one, so output that is not UTF-8 survives. */
export function redactBytes(bytes: Buffer, secrets: Secrets): Buffer {
  return Buffer.from(redact(bytes.toString("latin1"), secrets), "latin1");
}
