// The calls and results that each model accepts. A problem completes "line 7 of the history …".
import type { Operation } from "../history.ts";
import { show } from "../wording.ts";

/** The number 1 and the string "1" are different values. Only a whole number that a double cannot hold is a bigint. */
export type Value = string | number | bigint;

export type Write = { readonly op: "write"; readonly value: Value };
export type Read = { readonly op: "read"; readonly final?: boolean };
export type Cas = { readonly op: "cas"; readonly expected: Value | null; readonly value: Value };

/** One step of a transaction: it reads the list with a key, or appends a value to that list. */
export type TransactionStep<V = Value> = readonly ["read", key: V] | readonly ["append", key: V, value: V];
export type Transaction = {
  readonly op: "transaction";
  readonly steps: readonly TransactionStep[];
  readonly final?: boolean;
};

/** Whether the call changes nothing. */
export function isRead({ op, steps }: { readonly op: string; readonly steps?: readonly TransactionStep[] }): boolean {
  return steps?.every(([action]) => action === "read") ?? op === "read";
}

/** Results of a cas that cannot mean a mismatch. Any other, such as 0, "false" or the value found, might. */
const SWAPPED = /^(true|1|ok|swapped|success)$/i;

export function setProblem(operation: Operation): string | undefined {
  const { op, value, final } = fieldsOf(operation);
  if (op === "write") return valueProblem(op, value) ?? finalProblem(op, final);
  if (op !== "read") return opProblem(op, ["write", "read"]);
  return readProblem(operation, isList, "a list of strings or numbers") ?? finalProblem(op, final);
}

export function registerProblem(operation: Operation): string | undefined {
  const { op, value, final } = fieldsOf(operation);
  if (op === "cas") return casProblem(operation) ?? valueProblem(op, value) ?? finalProblem(op, final);
  if (op === "write") return valueProblem(op, value) ?? finalProblem(op, final);
  if (op !== "read") return opProblem(op, ["write", "read", "cas"]);
  return readProblem(operation, isState, "a string, a number or null") ?? finalProblem(op, final);
}

export function exclusiveProblem(operation: Operation): string | undefined {
  const { op, instance } = fieldsOf(operation);
  if (op !== "read") return opProblem(op, ["read"]);
  if (typeof instance !== "string") return "has a read whose instance is not a string";
  return readProblem(operation, (result) => typeof result === "boolean", "true or false");
}

export function listAppendProblem(operation: Operation): string | undefined {
  const { op, steps, final } = fieldsOf(operation);
  if (op !== "transaction") return opProblem(op, ["transaction"]);
  if (!Array.isArray(steps) || !steps.every(isStep))
    return 'has a transaction whose steps are not a list of ["read", KEY] and ["append", KEY, VALUE]';
  const { length: reads } = steps.filter(([action]) => action === "read");
  const lists = operation.result ?? [];
  const isValid = Array.isArray(lists) && lists.length === reads && lists.every(isList);
  if (operation.outcome !== "ok" || isValid) return finalProblem(op, final);
  return "has a transaction whose result is not a list with one list of strings or numbers for each read";
}

function isStep(step: unknown): boolean {
  return isList(step) && step.length === (step[0] === "read" ? 2 : step[0] === "append" && 3);
}

function isList(list: unknown): list is Value[] {
  return Array.isArray(list) && list.every(isValue);
}

function opProblem(op: unknown, known: readonly string[]): string {
  const choices = known
    .map(show)
    .join(", ")
    .replace(/, (?!.*,)/, " or ");
  const meant = known.find((it) => typeof op === "string" && it === op.toLowerCase().replace(/\W/g, ""));
  return `has a call whose op is not ${choices}${meant ? `, but ${show(op)}; did you mean "${meant}"?` : ""}`;
}

function readProblem(read: Operation, isValid: (result: unknown) => boolean, expected: string): string | undefined {
  if (read.outcome !== "ok" || isValid(read.result)) return undefined;
  return read.result === undefined ? "has no result" : `has a read whose result is not ${expected}`;
}

function casProblem(cas: Operation): string | undefined {
  if (!isState(fieldsOf(cas).expected)) return "has a cas whose expected value is not a string, a number or null";
  const result = cas.result ?? true;
  if (cas.outcome !== "ok" || result === false || (typeof result !== "object" && SWAPPED.test(String(result))))
    return undefined;
  return `has a cas whose result is ${show(result)}: expected true for a swap, or false for a mismatch`;
}

function fieldsOf({ call }: Operation): Readonly<Record<string, unknown>> {
  return (call ?? {}) as Record<string, unknown>;
}

function isValue(value: unknown): boolean {
  return typeof value === "string" || typeof value === "bigint" || Number.isFinite(value);
}

function isState(value: unknown): boolean {
  return value === null || isValue(value);
}

function valueProblem(op: string, value: unknown): string | undefined {
  return isValue(value) ? undefined : `has a ${op} whose value is not a string or a number`;
}

function finalProblem(op: string, final: unknown): string | undefined {
  return final === undefined || typeof final === "boolean" ? undefined : `has a ${op} whose final is not true or false`;
}
