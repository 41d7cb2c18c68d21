// A saved history: JSON lines with the operations of all workloads, their models, and the faults. See docs/testing/workloads.md.
//
// 1. A workload's line precedes its operations, which may be in any order. With `incomplete`, the reason why operations are
//    missing, it can be violated but cannot pass.
// 2. A fault's `start` is when it had taken effect, and `injection` is how long that took.
// 3. With `retry`, each attempt is an operation. `null` in an optional field counts as absent.

import { isDeepStrictEqual } from "node:util";
import {
  dataTypeOf,
  envelopeProblem,
  ISOLATIONS,
  type Isolation,
  isModel,
  type Limits,
  MODELS,
  type ModelName,
  type Operation,
  operationProblem,
  quote,
  type Value,
} from "@steppe/checkers";
import { own, setOwn } from "@steppe/model";
import { decide } from "../expectations/verdict.ts";
import { type FaultTimes, judgeWorkload, type WorkloadHistory } from "../expectations/workloads.ts";
import { COUNT, type Field, oneOf, readFields, SWITCH } from "../schema/field-types.ts";
import type { ExpectationResult } from "../schema/result.ts";
import { ExactTimes, ExactValues } from "./exact-numbers.ts";
import { isJepsenHistory, readJepsenHistory } from "./jepsen/jepsen.ts";
import { chunksOf, InvalidLine, type JsonLine, type JsonObject, readJsonLines } from "./json-lines.ts";
import { type FieldOptions, refuseStrayFields, unknownField, unknownFields } from "./stray-fields.ts";

export interface SavedHistory {
  readonly workloads: readonly WorkloadHistory[];
  readonly faults: readonly FaultTimes[];
}

export interface HistoryCheck {
  readonly verdict: "passed" | "violated" | "error";
  readonly expectations: readonly ExpectationResult[];
}

export interface ReadOptions extends FieldOptions {
  /** What every register holds before its first write. */
  readonly initial?: Value | undefined;
}

type WorkloadOptions = Omit<WorkloadHistory, "name" | "model" | "operations">;

const MILLISECONDS = { expected: "milliseconds", accepts: (it: unknown) => typeof it === "number" && it >= 0 };

/** The optional fields of a workload line. */
const WORKLOAD_OPTIONS = {
  incomplete: [
    "incomplete",
    { expected: "a reason", accepts: () => true, read: (it) => (it ? String(it) : undefined) },
  ],
  isolation: ["isolation", oneOf(ISOLATIONS)],
  initial: [
    "initial",
    { expected: "a string or a number", accepts: (it) => ["string", "number", "bigint"].includes(typeof it) },
  ],
  recovers: ["recovers", SWITCH],
  recovery_timeout: ["recoveryTimeoutMs", MILLISECONDS],
  min_instances: ["minInstances", COUNT],
  converges: ["converges", SWITCH],
  max_lag: ["maxLagMs", MILLISECONDS],
  retry: ["retry", SWITCH],
  duplicates: ["duplicates", SWITCH],
} as const satisfies Record<string, Field<keyof WorkloadOptions>>;

/** The options that only one model has. */
const MODEL_BY_OPTION = {
  isolation: "list-append",
  initial: "register",
  converges: "set",
  max_lag: "set",
  retry: "set",
  duplicates: "set",
};

const WORKLOAD_FIELDS = ["workload", "model", ...Object.keys(WORKLOAD_OPTIONS)];
const FAULT_FIELDS = ["fault", "start", "injection", "end"];
const OPERATION_FIELDS = ["client", "region", "key", "call", "start", "end", "outcome", "error"];
const CALL_FIELDS = ["op", "final", "instance"];
/** The fields of a call that hold values, by its `op`. */
const VALUE_FIELDS = new Map<unknown, readonly string[]>([
  ["write", ["value"]],
  ["cas", ["value", "expected"]],
  ["transaction", ["steps"]],
]);

/** The length in characters at which a chunk of a file ends. */
const CHUNK_LENGTH = 256 * 1024;

/** In chunks of whole lines, since a long history does not fit in one string, or twice in memory. */
export function* formatSavedHistory({ workloads, faults }: SavedHistory): Generator<string> {
  const heads = [
    ...workloads.map((it) => ({
      workload: it.name,
      model: it.model,
      ...Object.fromEntries(Object.entries(WORKLOAD_OPTIONS).map(([name, [property]]) => [name, it[property]])),
    })),
    ...faults.map(({ text, startMs, injectionMs, endMs }) => ({
      fault: text,
      start: startMs,
      injection: injectionMs,
      end: endMs,
    })),
  ];
  let chunk = heads.map((it) => `${JSON.stringify(it)}\n`).join("");
  for (const operation of workloads.flatMap((it) => it.operations).sort((a, b) => a.start - b.start)) {
    chunk += `${JSON.stringify(operation)}\n`;
    if (chunk.length < CHUNK_LENGTH) continue;
    yield chunk;
    chunk = "";
  }
  yield chunk;
}

/** Enough for the first operation of a history, after any comments. */
const HEAD_BYTES = 64 * 1024;

/**
 * Reads Steppe's format, or Jepsen's. `model` applies to the keys that the file does not declare, and `isolation` to all
 * transactions. Rejects with the first line that is invalid.
 */
export async function readSavedHistory(
  file: string,
  model?: ModelName,
  isolation?: Isolation,
  options: ReadOptions = {},
): Promise<SavedHistory> {
  const rest = chunksOf(file);
  const head: Buffer[] = [];
  for (let size = 0; size < HEAD_BYTES; size += head.at(-1)?.length ?? 0) {
    const { done, value } = await rest.next();
    if (done) break;
    head.push(value);
  }
  const chunks = (async function* () {
    yield* head;
    yield* rest;
  })();
  const reader = new HistoryReader(model, options);
  const isJepsens = isJepsenHistory(Buffer.concat(head).toString("latin1"));
  if (!isJepsens) await readJsonLines(file, chunks, (line) => reader.add(line));
  const workloads = isJepsens ? await readJepsenHistory(file, chunks, model, options) : [...reader.workloads.values()];
  if (isolation !== undefined && workloads.length > 0 && workloads.every((it) => dataTypeOf(it.model) !== "lists"))
    throw new Error("-isolation applies only to the list-append model");
  const { initial } = options;
  if (initial !== undefined && workloads.length > 0 && workloads.every((it) => it.model !== "register"))
    throw new Error("-initial applies only to the register model");
  return {
    workloads: workloads.map((it) =>
      it.model === "register" && initial !== undefined ? { ...it, initial } : withIsolation(it, isolation),
    ),
    faults: reader.faults,
  };
}

function withIsolation(workload: WorkloadHistory, isolation = workload.isolation): WorkloadHistory {
  if (dataTypeOf(workload.model) !== "lists") return workload;
  if (isolation === undefined)
    throw new Error(`the list-append model requires -isolation: ${oneOf(ISOLATIONS).expected}`);
  return { ...workload, isolation };
}

type OpenWorkload = WorkloadHistory & { readonly operations: Operation[] };

class HistoryReader {
  readonly workloads = new Map<string, OpenWorkload>();
  readonly faults: FaultTimes[] = [];
  readonly #model: ModelName | undefined;
  readonly #options: FieldOptions;
  readonly #noted = new Set<string>();
  readonly #values = new Map<string, ExactValues>();
  readonly #times = new ExactTimes(() => this.#timesSoFar());

  constructor(model: ModelName | undefined, options: FieldOptions) {
    this.#model = model;
    this.#options = options;
  }

  add({ object: line, numbers }: JsonLine): void {
    for (const name of this.#options.ignoredFields ?? [])
      for (const object of [line, Object(line.call)]) Reflect.deleteProperty(object, name);
    dropNulls(line, "result");
    this.#times.read(line, numbers);
    if (line.call === undefined && typeof line.fault === "string") this.#addFault(line.fault, line);
    else if (line.call === undefined && typeof line.workload === "string")
      this.#addWorkload(line.workload, line, numbers);
    else this.#addOperation(line, numbers);
  }

  #addFault(text: string, line: JsonObject): void {
    refuseStrayFields([{ object: line, fields: FAULT_FIELDS, where: "" }]);
    const { start, injection, end } = line;
    if (typeof start !== "number") throw new InvalidLine("has a fault without a valid start: expected milliseconds");
    if (end !== undefined && typeof end !== "number")
      throw new InvalidLine("has a fault without a valid end: expected milliseconds");
    this.faults.push({
      text,
      startMs: start,
      endMs: end,
      ...(typeof injection === "number" && { injectionMs: injection }),
    });
  }

  #addWorkload(name: string, line: JsonObject, numbers: JsonLine["numbers"]): void {
    const place = { object: line, fields: WORKLOAD_FIELDS, where: "" };
    refuseStrayFields([place]);
    for (const field of unknownFields(place)) refuse(unknownField(field));
    if (!isModel(line.model))
      throw new InvalidLine(`has no valid model: expected one of ${Object.keys(MODELS).join(", ")}`);
    if (this.workloads.has(name)) throw new InvalidLine(`declares ${quote(name)} again, or after its operations`);
    const errorFor = (field: string, problem: string): Error =>
      new InvalidLine(`has a workload whose ${field} ${problem}`);
    for (const [field, model] of Object.entries(MODEL_BY_OPTION))
      if (own(line, field) !== undefined && line.model !== model)
        throw errorFor(field, `applies only to the ${model} model`);
    line.initial = this.#valuesOf(name).read(line.initial, "initial", numbers.get("initial") ?? []);
    this.#declare(
      name,
      line.model,
      readFields(WORKLOAD_OPTIONS, (field) => own(line, field), errorFor),
    );
  }

  #addOperation(line: JsonObject, numbers: JsonLine["numbers"]): void {
    const call = (typeof line.call === "object" ? line.call : {}) as JsonObject;
    dropNulls(call, "expected");
    // A field is known only where it has a meaning: other tools put a read's result in "value" as well.
    const inCall = VALUE_FIELDS.get(call.op) ?? [];
    const beside = line.call === undefined ? ["workload", "fault"] : call.op === "write" ? [] : ["result"];
    const outer = { object: line, fields: [...OPERATION_FIELDS, ...beside], where: 'beside "call"' };
    const inner = { object: call, fields: [...CALL_FIELDS, ...inCall], where: 'in "call"' };
    refuseStrayFields([outer, inner]);
    if (line.incomplete) throw new InvalidLine('has "incomplete" in an operation; did you mean it in a workload line?');
    if ((line.call ?? line.client ?? line.key) === undefined)
      throw new InvalidLine('is of no known kind: expected "call", or a string in "workload" or "fault"');
    refuse(envelopeProblem(line));
    refuse(contradictionIn(line, call));
    for (const field of unknownFields(outer)) if (field !== "result") this.#noteIgnored(field);
    const operation = line as unknown as Operation;
    const { key } = operation;
    const workload = this.workloads.get(key) ?? (this.#model && this.#declare(key, this.#model));
    if (workload === undefined)
      throw new InvalidLine(`has the key ${quote(key)}, whose model is not declared: pass -model`);
    const readExactly = (holder: JsonObject, name: string, field: string): void => {
      const written = numbers.get(field);
      if (written !== undefined) setOwn(holder, name, this.#valuesOf(key).read(own(holder, name), field, written));
    };
    for (const name of inCall) readExactly(call, name, `call.${name}`);
    if ((call.op === "read" || call.op === "transaction") && operation.outcome === "ok")
      readExactly(line, "result", "result");
    refuse(operationProblem(workload.model, operation));
    // Anything in a call may change its meaning, unless it repeats the key or the result.
    for (const field of unknownFields(inner)) {
      const twin = field === "key" ? key : field === "value" || field === "result" ? line.result : undefined;
      if (!isDeepStrictEqual(own(call, field), twin)) refuse(unknownField(field, ' in "call"'));
    }
    workload.operations.push(operation);
  }

  #noteIgnored(field: string): void {
    if (!this.#noted.has(field)) this.#options.onNote?.(`The unknown field ${quote(field)} is ignored.`);
    this.#noted.add(field);
  }

  #valuesOf(key: string): ExactValues {
    const values = this.#values.get(key) ?? new ExactValues();
    this.#values.set(key, values);
    return values;
  }

  #declare(name: string, model: ModelName, options: WorkloadOptions = {}): OpenWorkload {
    const workload = { name, model, ...options, operations: [] };
    this.workloads.set(name, workload);
    return workload;
  }

  *#timesSoFar(): Generator<[object, string]> {
    for (const fault of this.faults) for (const field of ["startMs", "endMs"]) yield [fault, field];
    for (const { operations } of this.workloads.values()) {
      for (const operation of operations) for (const field of ["start", "end"]) yield [operation, field];
    }
  }
}

/** A converted history may keep the fields of its source, which must not say something else. */
function contradictionIn(line: JsonObject, call: JsonObject): string | undefined {
  if (line.outcome !== "ok") return undefined;
  const conflict = (field: string, other: string): string =>
    `has a field "${field}" that contradicts its ${other}: correct either, or pass -ignore-field ${field}`;
  if (line.error && line.result !== false) return conflict("error", "outcome");
  if (line.type === "fail" || line.type === "info") return conflict("type", "outcome");
  const isEmpty = line.result === null || isDeepStrictEqual(line.result, []);
  const hasOtherAnswer = line.value !== undefined && !isDeepStrictEqual(line.value, line.result);
  return call.op === "read" && isEmpty && hasOtherAnswer
    ? 'has a read with an empty "result" and a "value": move the answer to "result", or remove "value"'
    : undefined;
}

/** Python writes an absent field as null. In the field `except`, null is a value. */
function dropNulls(object: JsonObject, except: string): void {
  for (const [name, value] of Object.entries(object))
    if (value === null && name !== except) Reflect.deleteProperty(object, name);
}

function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new InvalidLine(problem);
}

export function checkSavedHistory({ workloads, faults }: SavedHistory, limits: Limits): HistoryCheck {
  const judged = workloads.map((it) => judgeWorkload(it, faults, limits));
  const expectations = [...judged.map(({ safety }) => safety), ...judged.flatMap(({ recovery }) => recovery ?? [])];
  return { verdict: decide({ required: expectations }).verdict, expectations };
}
