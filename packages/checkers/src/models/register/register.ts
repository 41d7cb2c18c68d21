import { checkLinearizable, type Model } from "../../linearizable.ts";
import { type Judgement, judge, witnessOf } from "../judgement.ts";
import { count } from "../wording.ts";
import { describe, type RegisterOperation, type State, writtenBy } from "./operation.ts";

const register: Model<State, RegisterOperation["call"], unknown> = {
  initial: null,
  step(state, call, result) {
    if (call.op === "read") return result === state ? state : undefined;
    if (call.op === "write") return call.value;
    if (result === false) return state === call.expected ? undefined : state;
    return state === call.expected ? call.value : undefined;
  },
  identity: (state) => JSON.stringify(state),
};

export function checkRegister(history: readonly RegisterOperation[]): Judgement {
  const relevant = history.filter(({ call, outcome }) => outcome === "ok" || call.op !== "read");
  const writes = relevant.filter((it) => it.outcome === "ok" && writtenBy(it) !== undefined).length;
  const reads = relevant.filter(({ call }) => call.op === "read").length;
  const observed = `${count(reads, "read")}, ${count(writes, "acknowledged write")}`;
  const [violation] = checkLinearizable(relevant, register);
  if (violation?.kind === "undecided") return judge([], observed, "the search ran out of time");
  const witness = witnessOf(violation?.operations.slice(0, 4) as RegisterOperation[], describe);
  const anomalies = violation ? [{ kind: violation.kind, text: "No order explains these operations.", witness }] : [];
  return judge(
    anomalies,
    observed,
    writes === 0 ? "no write was acknowledged" : reads === 0 ? "no read succeeded" : undefined,
  );
}
