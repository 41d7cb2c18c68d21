// The calls and results that each model accepts. A problem completes "line 7 of the history …".
import type { Operation } from "../history.ts";

/** The number 1 and the string "1" are different values. */
export type Value = string | number;

export type Write = { readonly op: "write"; readonly value: Value };
export type Read = { readonly op: "read"; readonly final?: boolean };
export type Cas = { readonly op: "cas"; readonly expected: Value | null; readonly value: Value };

export function setProblem(operation: Operation): string | undefined {
  const { op, value, final } = fieldsOf(operation);
  const { outcome, result } = operation;
  if (op === "write") return valueProblem(op, value);
  if (op !== "read") return 'has a call whose op is not "write" or "read"';
  if (outcome !== "ok" || (Array.isArray(result) && result.every(isValue))) return finalProblem(final);
  return "has a read whose result is not a list of strings or numbers";
}

export function registerProblem(operation: Operation): string | undefined {
  const { op, value, expected, final } = fieldsOf(operation);
  const { outcome, result } = operation;
  if (op === "cas" && expected !== null && !isValue(expected)) {
    return "has a cas whose expected value is not a string, a number or null";
  }
  if (op === "write" || op === "cas") return valueProblem(op, value);
  if (op !== "read") return 'has a call whose op is not "write", "read" or "cas"';
  if (outcome !== "ok" || result === null || isValue(result)) return finalProblem(final);
  return "has a read whose result is not a string, a number or null";
}

export function exclusiveProblem(operation: Operation): string | undefined {
  const { op, instance } = fieldsOf(operation);
  if (op !== "read") return 'has a call whose op is not "read"';
  if (typeof instance !== "string") return "has a read whose instance is not a string";
  if (operation.outcome !== "ok" || typeof operation.result === "boolean") return undefined;
  return "has a read whose result is not true or false";
}

function fieldsOf({ call }: Operation): Readonly<Record<string, unknown>> {
  return (call ?? {}) as Record<string, unknown>;
}

function isValue(value: unknown): boolean {
  return typeof value === "string" || Number.isFinite(value);
}

function valueProblem(op: string, value: unknown): string | undefined {
  return isValue(value) ? undefined : `has a ${op} whose value is not a string or a number`;
}

function finalProblem(final: unknown): string | undefined {
  return final === undefined || typeof final === "boolean" ? undefined : "has a read whose final is not true or false";
}
