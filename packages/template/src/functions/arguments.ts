// Arguments of template functions, read as what the function wants.
import { bytesOf, goString, kindOf } from "../index.ts";

export function textOf(value: unknown): string {
  if (value === undefined || value === null) throw new Error("invalid value; expected string");
  return goString(value);
}

export function bufferOf(value: unknown): Buffer {
  return bytesOf(textOf(value));
}

export function wholeOf(value: unknown): bigint {
  if (typeof value === "bigint") return value;
  if (typeof value === "number") return BigInt(Math.trunc(value));
  if (typeof value === "string" && /^\s*[+-]?\d+\s*$/.test(value)) return BigInt(value);
  throw new Error(`expected an integer; got ${kindOf(value)} ${JSON.stringify(goString(value))}`);
}

export function floatOf(value: unknown): number {
  const float = typeof value === "string" ? Number(value.trim() || Number.NaN) : Number(value);
  if (Number.isNaN(float))
    throw new Error(`expected a number; got ${kindOf(value)} ${JSON.stringify(goString(value))}`);
  return float;
}

export function listOf(value: unknown): readonly unknown[] {
  if (value === undefined || value === null) return [];
  if (!Array.isArray(value)) throw new Error(`expected a list; got ${kindOf(value)}`);
  return value;
}

export function mapOf(value: unknown): ReadonlyMap<string, unknown> {
  if (value === undefined || value === null) return new Map();
  if (!(value instanceof Map)) throw new Error(`expected a map; got ${kindOf(value)}`);
  return value;
}
