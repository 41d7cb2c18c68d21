// A register with read, write and compare-and-set. Unique values are decided by their zones, in O(n log n). Repeated
// values and acknowledged mismatches need a search, which may run into its limits.
import { byStart, type Judgement, judge, type Limits } from "../judgement.ts";
import { count } from "../wording.ts";
import { findUnplaceable } from "./approximate.ts";
import { Budget, BudgetExceeded } from "./budget.ts";
import { explain, type Finding, unplaceable } from "./findings.ts";
import { isMismatch, type RegisterOperation, writtenBy } from "./operation.ts";
import { checkSources } from "./sources.ts";
import { checkZones } from "./zones.ts";

export function checkRegister(history: readonly RegisterOperation[], limits: Limits): Judgement {
  const budget = new Budget(limits);
  const sorted = history.toSorted(byStart);
  const operations = sorted.filter(
    ({ call, outcome }) => outcome === "ok" || (outcome === "unknown" && call.op !== "read"),
  );
  const reads = operations.filter(({ call }) => call.op === "read").length;
  const writes = operations.filter((it) => it.outcome === "ok" && writtenBy(it) !== undefined).length;
  const observed = `${count(reads, "read")}, ${count(writes, "acknowledged write")}`;
  const whyEmpty = writes === 0 ? "no write was acknowledged" : reads === 0 ? "no read succeeded" : undefined;
  try {
    return judge(explain(find(operations, budget), sorted), observed, whyEmpty);
  } catch (error) {
    if (error instanceof BudgetExceeded) return judge([], observed, error.message);
    throw error;
  }
}

function find(operations: readonly RegisterOperation[], budget: Budget): Finding[] {
  // Leaving out the mismatches can hide a violation, but never makes one.
  const matches = operations.filter((it) => !isMismatch(it));
  const byZones = checkZones(matches);
  const findings = byZones ?? checkSources(matches);
  if (findings.length > 0 || (byZones !== undefined && matches.length === operations.length)) return findings;
  const operation = findUnplaceable(operations, budget);
  return operation === undefined ? [] : [unplaceable(operation, operations)];
}
