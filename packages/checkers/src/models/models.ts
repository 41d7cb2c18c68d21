// The data models that a workload's history is checked against. docs/testing/workloads.md is their reference.
import type { Operation } from "../history.ts";
import { exclusiveProblem, listAppendProblem, registerProblem, setProblem } from "./calls.ts";
import { checkExclusive } from "./exclusive.ts";
import type { Guarantees, Judgement, Limits } from "./judgement.ts";
import { checkListAppend } from "./list-append/list-append.ts";
import { checkRegister } from "./register/register.ts";
import { checkSet } from "./set.ts";

export type ModelName = "set" | "register" | "exclusive" | "list-append";

export interface DataModel {
  /** What holds if the check passes. */
  readonly claim: string;
  problem(operation: Operation): string | undefined;
  /** May assume that no operation has a `problem`. */
  check(history: readonly Operation[], options: Limits & Guarantees): Judgement;
}

export const MODELS: Readonly<Record<ModelName, DataModel>> = {
  set: { claim: "no value is lost, doubled or made up", problem: setProblem, check: checkSet },
  register: { claim: "the register is linearizable", problem: registerProblem, check: checkRegister },
  exclusive: { claim: "at most one instance holds the role", problem: exclusiveProblem, check: checkExclusive },
  "list-append": {
    claim: "the transactions keep the isolation level",
    problem: listAppendProblem,
    check: checkListAppend,
  },
};

/** Why this operation does not belong in a history of the model, completing "line 7 of the history …". */
export function operationProblem(model: ModelName, operation: Operation): string | undefined {
  return MODELS[model].problem(operation);
}

/** `history` has the operations of one key, in any order, none of which has an `operationProblem`. */
export function checkModel(
  model: ModelName,
  history: readonly Operation[],
  options: Limits & Guarantees = {},
): Judgement {
  return MODELS[model].check(history, options);
}
