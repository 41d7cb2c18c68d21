// Sprig takes whatever is no number as 0.
import { randomInt } from "node:crypto";
import { compare, type Functions, goString } from "../index.ts";

function float(value: unknown): number {
  return Number(typeof value === "object" ? goString(value) : value) || 0;
}

function whole(value: unknown): bigint {
  if (typeof value === "bigint") return value;
  if (typeof value === "number" || typeof value === "boolean") return BigInt(Math.trunc(Number(value)));
  // As a literal of Go, in which a leading 0 means octal.
  const [, sign, digits = "0"] =
    /^([+-]?)(0x[\da-f]+|0b[01]+|0o?[0-7]+|[1-9]\d*)(?:\.0*)?$/i.exec(goString(value)) ?? [];
  return BigInt(digits.replace(/^0(?=\d)/, "0o")) * (sign === "-" ? -1n : 1n);
}

/** Sprig calculates these in decimals, so that 0.1 and 0.2 make 0.3. */
function decimal(operation: (a: number, b: number) => number): Functions[string] {
  return (...items) => Number(items.map(float).reduce(operation).toPrecision(15));
}

const max = (...items: unknown[]): bigint | undefined => items.map(whole).sort(compare).at(-1);

export const NUMBERS: Functions = {
  add: (...items) => items.map(whole).reduce((sum, item) => sum + item, 0n),
  add1: (item) => whole(item) + 1n,
  add1f: (item) => float(item) + 1,
  addf: decimal((a, b) => a + b),
  atoi: (text) => BigInt(/^[+-]?\d+$/.exec(goString(text))?.[0] ?? 0),
  biggest: max,
  ceil: (item) => Math.ceil(float(item)),
  div: (a, b) => whole(a) / whole(b),
  divf: decimal((a, b) => a / b),
  float64: float,
  floor: (item) => Math.floor(float(item)),
  int: whole,
  int64: whole,
  max,
  maxf: (...items) => Math.max(...items.map(float)),
  min: (...items) => items.map(whole).sort(compare)[0],
  minf: (...items) => Math.min(...items.map(float)),
  mod: (a, b) => whole(a) % whole(b),
  mul: (...items) => items.map(whole).reduce((a, b) => a * b, 1n),
  mulf: decimal((a, b) => a * b),
  randInt: (from, to) => BigInt(randomInt(Number(whole(from)), Number(whole(to)))),
  round: (item, digits, threshold = 0.5) => {
    const scale = 10 ** float(digits);
    const scaled = float(item) * scale;
    return (scaled % 1 >= float(threshold) ? Math.ceil(scaled) : Math.floor(scaled)) / scale;
  },
  sub: (a, b) => whole(a) - whole(b),
  subf: decimal((a, b) => a - b),
  toDecimal: (octal) => (/^[0-7]+$/.test(goString(octal)) ? BigInt(`0o${goString(octal)}`) : 0n),
};
