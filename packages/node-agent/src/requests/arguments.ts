import { own, SteppeError } from "@steppe/model";

type Fields = Readonly<Record<string, unknown>>;

/** Parses a call's JSON arguments. The servers validate them, and the accessors below check their types again. */
export function argumentsOf(json: string): Fields {
  if (json === "") return {};
  const value: unknown = JSON.parse(json);
  return typeof value === "object" && value !== null && !Array.isArray(value) ? (value as Fields) : {};
}

export function textOf(fields: Fields, name: string): string {
  const value = own(fields, name);
  return typeof value === "string" ? value : "";
}

export function flagOf(fields: Fields, name: string): boolean {
  return own(fields, name) === true;
}

/** Reads a non-negative integer, which defaults to 0. */
export function numberOf(fields: Fields, name: string): number {
  const value = own(fields, name) ?? 0;
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= 0) return value;
  throw new SteppeError("invalid", `${name} must be a non-negative whole number`);
}

export function textsOf(fields: Fields, name: string): string[] {
  const value = own(fields, name);
  return Array.isArray(value) ? value.filter((it) => typeof it === "string") : [];
}
