// Operations for small histories in tests.
import type { Operation, Outcome } from "../history.ts";
import type { Judgement } from "../models/judgement.ts";

export function ok<Call>(start: number, end: number, call: Call, result?: unknown): Operation<Call> {
  return { client: "c", key: "k", call, start, end, outcome: "ok", result };
}

export function ended<Call>(outcome: Outcome, start: number, end: number, call: Call): Operation<Call> {
  return { client: "c", key: "k", call, start, end, outcome };
}

/** The anomalies as lines of text, with the start of each operation. */
export function told({ anomalies }: Judgement): string[] {
  return anomalies.flatMap(({ kind, text, witness }) => [
    `${kind}: ${text}`,
    ...witness.map((it) => `${it.operation.start} ${it.text}`),
  ]);
}
