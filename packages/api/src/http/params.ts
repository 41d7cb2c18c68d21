import { createHash } from "node:crypto";
import { own, quote, SteppeError, setOwn } from "@steppe/model";

/** Query parameters. If a parameter is repeated, its first value is used. */
export type Params = Readonly<Record<string, string | undefined>>;

const NONE: Params = Object.freeze(Object.create(null));

/**
 * Parses a query string: `+` is a space, and a name without a value gets an empty value. Throws `invalid` for a
 * malformed parameter, because ignoring it would change the meaning of the request.
 */
export function parseParams(query: string): Params {
  if (query === "") return NONE;
  const params: Record<string, string> = Object.create(null);
  for (const [name, value] of pairsOf(query)) if (own(params, name) === undefined) setOwn(params, name, value);
  return params;
}

/** All values of a parameter that may be repeated. */
export function allValues(query: string, name: string): string[] {
  return [...pairsOf(query)].filter(([it]) => it === name).map(([, value]) => value);
}

/** The query string of a URL, without the question mark. */
export function queryOf(url = ""): string {
  const mark = url.indexOf("?");
  return mark < 0 ? "" : url.slice(mark + 1);
}

function* pairsOf(query: string): Generator<readonly [name: string, value: string]> {
  for (const pair of query.split("&")) {
    if (pair === "") continue;
    // A semicolon is ambiguous: some parsers treat it like `&`, and others as an ordinary character.
    if (pair.includes(";")) throw unreadable(pair, "a semicolon must be encoded as %3B");
    const equals = pair.indexOf("=");
    if (equals === -1) yield [decode(pair, pair), ""];
    else yield [decode(pair.slice(0, equals), pair), decode(pair.slice(equals + 1), pair)];
  }
}

function decode(text: string, pair: string): string {
  const spaced = text.includes("+") ? text.replaceAll("+", " ") : text;
  if (!spaced.includes("%")) return spaced;
  try {
    return decodeURIComponent(spaced);
  } catch {
    const isEscaped = /^(?:[^%]|%[\da-f]{2})*$/i.test(spaced);
    throw unreadable(pair, isEscaped ? "it is not encoded in UTF-8" : "a percent sign must be encoded as %25");
  }
}

function unreadable(pair: string, why: string): SteppeError {
  const shown = pair.length > 100 ? `${pair.slice(0, 100)}…` : pair;
  return new SteppeError("invalid", `Invalid query parameter ${quote(shown)}: ${why}`);
}

/** Accepts the same spellings as Go's strconv.ParseBool; undefined for any other text. */
export function parseBool(text: string): boolean | undefined {
  if (/^(1|t|T|TRUE|true|True)$/.test(text)) return true;
  return /^(0|f|F|FALSE|false|False)$/.test(text) ? false : undefined;
}

/** Empty if the parameter is absent. */
export function textParam(params: Params, name: string): string {
  return own(params, name) ?? "";
}

export function hasParam(params: Params, name: string): boolean {
  return own(params, name) !== undefined;
}

/** For parameters that Nomad enables only with the literal value `true`. */
export function isTrueParam(params: Params, name: string): boolean {
  return own(params, name) === "true";
}

/** A boolean parameter that is also true when given without a value, like `?stale`. */
export function switchParam(params: Params, name: string): boolean {
  const text = own(params, name);
  const value = text === undefined ? false : text === "" || parseBool(text);
  if (value !== undefined) return value;
  throw new SteppeError("invalid", `Expect \`true\` or \`false\` for \`${name}\` query string parameter`);
}

/** False if the parameter is absent or empty. As in Nomad, a malformed value gets status 500. */
export function boolParam(params: Params, name: string): boolean {
  const text = own(params, name) ?? "";
  if (text === "") return false;
  const value = parseBool(text);
  if (value !== undefined) return value;
  const cause = `strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`;
  throw new SteppeError("refused", `Failed to parse value of "${name}" (${text}) as a bool: ${cause}`);
}

/** 0 if the parameter is absent or empty. As in Nomad, a malformed value gets status 500. */
export function intParam(params: Params, name: string): number {
  const text = own(params, name) ?? "";
  if (text === "") return 0;
  const value = /^[+-]?\d+$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(value)) return value;
  const reason = Number.isNaN(value) ? "invalid syntax" : "value out of range";
  const cause = `strconv.Atoi: parsing ${JSON.stringify(text)}: ${reason}`;
  throw new SteppeError("refused", `Failed to parse value of "${name}" (${text}) as a int: ${cause}`);
}

/** These parameters affect only routing and formatting, so a retry that changes them is still the same request. */
const OF_THE_WAY: ReadonlySet<string> = new Set(["region", "pretty", "queue"]);

/** 128 bits of SHA-256 over a write's method, path, parameters and body. PUT and POST count as the same method. */
export function fingerprintOf(target: string, params: Params, body: Buffer | undefined): string {
  const names = Object.keys(params).filter((name) => !OF_THE_WAY.has(name));
  const query = names.sort().map((name) => [name, own(params, name)]);
  const hash = createHash("sha256").update(JSON.stringify([target.replace(/^POST /, "PUT "), query]));
  return hash
    .update(body ?? "")
    .digest("hex")
    .slice(0, 32);
}
