// Tells a region's refusal from its silence, and records refused copies of jobs among the queued writes, where operators
// and the next leader find them.
import { type ErrorCode, SteppeError } from "@steppe/model";
import { OwedWrite, QueuedWrite } from "@steppe/proto";
import { type CopyKey, copyRequestId } from "./hand-out.ts";
import type { RolloutNeeds } from "./needs.ts";

/** The other region was not asked, or did nothing. */
const NOT_DONE: ReadonlySet<ErrorCode> = new Set(["no-path-to-region", "no-leader", "no-quorum"]);
/** It may have been done, now or later. */
const UNCLEAR: ReadonlySet<ErrorCode> = new Set(["outcome-unknown", "timeout", "internal"]);

/** No token has this accessor, so only management tokens see the record. */
const LEADER_ACCESSOR = "leader";

export function isNotDone(error: unknown): boolean {
  return error instanceof SteppeError && NOT_DONE.has(error.code);
}

/** Whether an error is the region's answer to a write. */
export function isRefusal(error: unknown): error is SteppeError {
  return error instanceof SteppeError && !NOT_DONE.has(error.code) && !UNCLEAR.has(error.code);
}

/** The record of a copy that the region refused and has not accepted since. */
export function refusalOf(view: RolloutNeeds["view"], copy: CopyKey, region: string): QueuedWrite | undefined {
  const id = copyRequestId(copy);
  for (const { RequestID, AccessorID, Queued } of view.queuedWrites.values()) {
    const isOfCopy = RequestID === id && AccessorID === LEADER_ACCESSOR;
    if (isOfCopy && Queued?.Region === region && Queued.Status === "refused") return Queued;
  }
  return undefined;
}

/** Records why the region refused a copy or, without a reason, that it accepted one that it had refused. */
export async function recordAnswer(
  term: number,
  { view, propose, writes }: RolloutNeeds,
  { copy, region, reason }: { readonly copy: CopyKey; readonly region: string; readonly reason?: string },
  signal: AbortSignal,
): Promise<void> {
  const known = refusalOf(view, copy, region);
  if (known?.StatusDescription === reason || writes?.isEnabled?.() === false) return;
  const answer = { Status: reason === undefined ? "done" : "refused", StatusDescription: reason ?? "" };
  if (known !== undefined) {
    await propose({ $case: "MoveQueuedWrite", value: { ...answer, Term: term, ID: known.ID } }, { signal });
    return;
  }
  const { Namespace, JobID: Subject } = copy;
  const Queued = QueuedWrite.create({ ...answer, Region: region, Method: "jobs.takeCopy", Namespace, Subject });
  const Owed = OwedWrite.create({ Queued, RequestID: copyRequestId(copy), AccessorID: LEADER_ACCESSOR });
  await propose({ $case: "QueueWrite", value: { Owed } }, { signal });
}
