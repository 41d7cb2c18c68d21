// A saved history: JSON lines with the operations of all workloads, their models, and the faults. See docs/testing/workloads.md.

import { createReadStream } from "node:fs";
import { createInterface } from "node:readline";
import {
  formatHistory,
  type Limits,
  MODELS,
  type ModelName,
  type Operation,
  operationProblem,
  recordProblem,
} from "@steppe/checkers";
import { cannotRead } from "@steppe/runtime/unreadable";
import { type FaultTimes, judgeWorkload, type WorkloadHistory } from "../expectations/workloads.ts";
import { isOutOfMemory } from "../memory.ts";
import type { ExpectationResult } from "../schema/result.ts";

export interface SavedHistory {
  readonly workloads: readonly WorkloadHistory[];
  readonly faults: readonly FaultTimes[];
}

export interface HistoryCheck {
  readonly verdict: "passed" | "violated" | "error";
  readonly expectations: readonly ExpectationResult[];
}

const PIECE_LINES = 1_000;

interface Line {
  readonly workload?: unknown;
  readonly model?: unknown;
  readonly incomplete?: unknown;
  readonly fault?: unknown;
  readonly start?: unknown;
  readonly end?: unknown;
}

/** In pieces, since a long history does not fit in one string. */
export function* formatSavedHistory({ workloads, faults }: SavedHistory): Generator<string> {
  const heads: Line[] = [
    ...workloads.map(({ name, model, incomplete }) => ({ workload: name, model, incomplete })),
    ...faults.map(({ text, startMs, endMs }) => ({ fault: text, start: startMs, end: endMs })),
  ];
  yield heads.map((it) => `${JSON.stringify(it)}\n`).join("");
  const operations = workloads.flatMap((it) => it.operations).sort((a, b) => a.start - b.start);
  for (let n = 0; n < operations.length; n += PIECE_LINES) yield formatHistory(operations.slice(n, n + PIECE_LINES));
}

/** `model` applies to the keys that the file does not declare. Rejects with the first line that is invalid. */
export async function readSavedHistory(file: string, model: ModelName | undefined): Promise<SavedHistory> {
  const workloads = new Map<string, WorkloadHistory & { operations: Operation[] }>();
  const faults: FaultTimes[] = [];
  const declare = (name: string, its: ModelName, incomplete?: string) => {
    const workload = { name, model: its, incomplete, operations: [] };
    workloads.set(name, workload);
    return workload;
  };
  const problemOf = (line: Line): string | undefined => {
    const { workload, incomplete, fault, start, end } = line;
    if (typeof fault === "string" && !("call" in line)) {
      if (typeof start !== "number" || typeof (end ?? 0) !== "number")
        return "has a fault without a valid start and end";
      return void faults.push({ text: fault, startMs: start, endMs: (end ?? undefined) as number | undefined });
    }
    if (typeof workload === "string" && !("call" in line)) {
      if (!isModel(line.model)) return `has no valid model: expected one of ${Object.keys(MODELS).join(", ")}`;
      if (workloads.has(workload)) return `declares ${JSON.stringify(workload)} again, or after its operations`;
      return void declare(workload, line.model, incomplete ? String(incomplete) : undefined);
    }
    const malformed = recordProblem(line);
    if (malformed !== undefined) return malformed;
    const operation = line as Operation;
    const own = workloads.get(operation.key) ?? (model && declare(operation.key, model));
    if (own === undefined)
      return `has the key ${JSON.stringify(operation.key)}, whose model is not declared: pass -model`;
    own.operations.push(operation);
    return operationProblem(own.model, operation);
  };
  let number = 0;
  for await (const text of linesOf(file)) {
    if (isOutOfMemory(++number))
      throw new Error(
        `out of memory at line ${number} of ${file}: allow more with NODE_OPTIONS=--max-old-space-size=MB`,
      );
    // `trim` also removes a byte order mark.
    const line = text.trim() === "" ? undefined : parseLine(text.trim());
    const problem = line === null ? "is not a JSON object" : line && problemOf(line);
    if (problem !== undefined) throw new Error(`line ${number} of ${file} ${problem}`);
  }
  return { workloads: [...workloads.values()], faults };
}

export function checkSavedHistory({ workloads, faults }: SavedHistory, limits: Limits): HistoryCheck {
  const expectations = workloads.map((it) => judgeWorkload(it, faults, limits));
  const has = (status: ExpectationResult["status"]): boolean => expectations.some((it) => it.status === status);
  if (has("violated")) return { verdict: "violated", expectations };
  return { verdict: has("held") && !has("unchecked") ? "passed" : "error", expectations };
}

export function isModel(name: unknown): name is ModelName {
  return typeof name === "string" && Object.hasOwn(MODELS, name);
}

async function* linesOf(file: string): AsyncGenerator<string> {
  try {
    yield* createInterface({ input: file === "-" ? process.stdin : createReadStream(file), crlfDelay: Infinity });
  } catch (cause) {
    throw cannotRead(file, cause);
  }
}

function parseLine(text: string): Line | null {
  try {
    return text.startsWith("{") ? JSON.parse(text) : null;
  } catch {
    return null;
  }
}
