// Whether the service works again after the last fault. A service that does nothing violates no data model.
import { seconds } from "../availability.ts";
import type { Operation } from "../history.ts";
import { count, figure, quote } from "../wording.ts";
import { isRead } from "./calls.ts";
import { instanceOf } from "./final-reads.ts";
import { type Anomaly, byStart, type Guarantees, type Judgement, judge, witnessOf } from "./judgement.ts";
import { dataTypeOf, type ModelName } from "./models.ts";

type Call = Operation<{ readonly op: string; readonly final?: boolean; readonly instance?: string }>;

/** A fault without an end was never undone. */
type Faults = readonly { readonly startMs: number; readonly endMs?: number | undefined }[];

/** Either what came back, or what did not, with the attempts that show it. */
interface Evidence {
  readonly text: string;
  readonly failures?: readonly Call[];
}

const FAILURES_SHOWN_MAX = 3;

/**
 * Judges the operations that are marked final or, for want of those, the ones after the last fault. Undefined if the
 * history has neither, and does not say that its clients waited for a recovery.
 */
export function checkLiveness(
  model: ModelName,
  operations: readonly Operation[],
  faults: Faults,
  { recoveryTimeoutMs, minInstances }: Guarantees,
): Judgement | undefined {
  const history = operations as readonly Call[];
  const healedMs = faults.reduce((most, { endMs = Infinity }) => Math.max(most, endMs), -Infinity);
  const lastOf = (calls: readonly Call[]): Call[] => {
    const marked = calls.filter(({ call }) => call.final);
    const last = marked.length > 0 || faults.length === 0 ? marked : calls.filter(({ start }) => start >= healedMs);
    return last.sort(byStart);
  };
  const reads = history.filter(({ call }) => isRead(call));
  const all =
    dataTypeOf(model) === "role"
      ? [ofRole(lastOf(reads))]
      : [ofWrites(lastOf(history.filter(({ call }) => !isRead(call)))), ofReads(reads, faults, healedMs, minInstances)];
  const evidence = all.filter((it) => it !== undefined);
  if (evidence.length === 0)
    return recoveryTimeoutMs === undefined ? undefined : judge([], "", "no operation followed the last fault");
  const missing = evidence.filter(({ failures }) => failures !== undefined);
  const observed = (missing.length > 0 ? missing : evidence).map(({ text }) => text).join(", and ");
  if (recoveryTimeoutMs === undefined) return judge([], observed, missing.length > 0 ? observed : undefined);
  const anomalies = missing.map((it) => explain(it, recoveryTimeoutMs));
  return judge(anomalies, observed, undefined);
}

function ofWrites(writes: readonly Call[]): Evidence | undefined {
  if (writes.length === 0) return undefined;
  if (writes.some(({ outcome }) => outcome === "ok")) return { text: "a write was acknowledged" };
  const text = `none of the last ${count(writes.length, "write")} was acknowledged`;
  return { text, failures: [...lastByInstance(writes).values()] };
}

function ofReads(
  reads: readonly Call[],
  faults: Faults,
  healedMs: number,
  minInstances: number | undefined,
): Evidence | undefined {
  const finals = reads.filter(({ call }) => call.final).sort(byStart);
  if (finals.length === 0) return undefined;
  const firstMs = faults.reduce((least, { startMs }) => Math.min(least, startMs), Infinity);
  const before = lastByInstance(reads.filter(({ outcome, start }) => outcome === "ok" && start < firstMs));
  const [asked, answered] = [lastByInstance(finals), lastByInstance(finals.filter(({ outcome }) => outcome === "ok"))];
  const required = Math.max(1, minInstances ?? Math.min(before.size, asked.size));
  // The reads of a secondary that refuses them are not marked.
  const later = reads.filter(({ call, start }) => call.final || start >= healedMs);
  // While a service has no instance, a read names none.
  const named = later.filter(({ call }) => call.instance !== undefined);
  const { size } = lastByInstance(named.length > 0 ? named : later);
  const text = `${figure(answered.size)} of ${count(Math.max(size, required), "instance")} answered a final read`;
  if (answered.size >= required) return { text };
  return { text: `only ${text}`, failures: [...asked].flatMap(([name, read]) => (answered.has(name) ? [] : read)) };
}

function ofRole(answers: readonly Call[]): Evidence | undefined {
  if (answers.length === 0) return undefined;
  if (answers.some(({ outcome, result }) => outcome === "ok" && result === true))
    return { text: "an instance claimed the role" };
  return { text: "no instance claimed the role", failures: [...lastByInstance(answers).values()] };
}

function lastByInstance(calls: readonly Call[]): Map<unknown, Call> {
  return new Map(calls.map((it) => [instanceOf(it), it]));
}

function explain({ text, failures = [] }: Evidence, timeoutMs: number): Anomaly {
  const describe = ({ call: { op, instance }, outcome, error = outcome }: Call): string =>
    `${op}${typeof instance === "string" ? ` on ${quote(instance)}` : ""} ${outcome === "ok" ? "denied the role" : `did not succeed: ${error}`}`;
  return {
    kind: "no recovery",
    text: `The clients kept trying for ${seconds(timeoutMs)}, but ${text}.`,
    witness: witnessOf(failures.slice(0, FAILURES_SHOWN_MAX), describe),
  };
}
