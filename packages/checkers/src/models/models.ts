// The data models that a workload's history is checked against. docs/testing/workloads.md introduces them, and each
// model's file has its rules. These apply to all:
//
// 1. Each key is checked separately. A violation takes precedence over a reason why the history is unchecked.
// 2. An `ok` operation took effect between its start and its end. Operations that touch may have overlapped.
// 3. A `failed` operation never takes effect. An `unknown` one may do so at any time after its start, or never.
import type { Operation } from "../history.ts";
import { exclusiveProblem, listAppendProblem, registerProblem, setProblem } from "./calls.ts";
import { checkExclusive } from "./exclusive.ts";
import type { Guarantees, Judgement, Limits } from "./judgement.ts";
import { checkListAppend } from "./list-append/list-append.ts";
import { checkRegister } from "./register/register.ts";
import { checkSet } from "./set.ts";

/** What a workload's clients operate on. It decides their calls, and how a run warms up and awaits recovery. */
export type DataType = "set" | "register" | "role" | "lists";

export interface DataModel {
  readonly dataType: DataType;
  /** What holds if the check passes. */
  readonly claim: string;
  /** May assume that every operation is valid for the data type. */
  check(history: readonly Operation[], options: Limits & Guarantees): Judgement;
}

/** What a service promises about its data. */
export type ModelName = "set" | "register" | "exclusive" | "list-append";

export const MODELS: Readonly<Record<ModelName, DataModel>> = {
  set: { dataType: "set", claim: "no value is lost, doubled or made up", check: checkSet },
  register: { dataType: "register", claim: "the register is linearizable", check: checkRegister },
  exclusive: { dataType: "role", claim: "at most one instance holds the role", check: checkExclusive },
  "list-append": { dataType: "lists", claim: "the transactions keep the isolation level", check: checkListAppend },
};

const PROBLEMS = { set: setProblem, register: registerProblem, role: exclusiveProblem, lists: listAppendProblem };

export function isModel(name: unknown): name is ModelName {
  return typeof name === "string" && Object.hasOwn(MODELS, name);
}

export function dataTypeOf(model: ModelName): DataType {
  return MODELS[model].dataType;
}

/** Why this operation does not belong in a history of the model, completing "line 7 of the history …". */
export function operationProblem(model: ModelName, operation: Operation): string | undefined {
  return PROBLEMS[dataTypeOf(model)](operation);
}

/** `history` has the operations of one key, in any order, none of which has an `operationProblem`. */
export function checkModel(
  model: ModelName,
  history: readonly Operation[],
  options: Limits & Guarantees = {},
): Judgement {
  return MODELS[model].check(history, options);
}
