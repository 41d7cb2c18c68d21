// Distinguishes a region's rejection from a failure to respond. A rejected job is recorded in the table of writes
// queued for other regions, where operators and the next leader can find it.
import { type ErrorCode, SteppeError } from "@steppe/model";
import { OwedWrite, QueuedWrite } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import type { LeaderContext } from "../context.ts";
import { type RegistrationKey, requestIdOf } from "./send-job.ts";

/** The request did not reach the other region's log. */
const NOT_APPLIED: ReadonlySet<ErrorCode> = new Set(["no-path-to-region", "no-leader", "no-quorum", "overloaded"]);
/** The request may have been applied, or may still be applied. */
const INDETERMINATE: ReadonlySet<ErrorCode> = new Set(["outcome-unknown", "timeout", "internal"]);

/** The owner of each record of a rejected job. No token has this accessor, so only management tokens see them. */
const LEADER_ACCESSOR = "leader";

export function isNotApplied(error: unknown): boolean {
  return error instanceof SteppeError && NOT_APPLIED.has(error.code);
}

/** Whether the target region definitely rejected the write, as opposed to being unavailable. */
export function isRejection(error: unknown): error is SteppeError {
  return error instanceof SteppeError && !NOT_APPLIED.has(error.code) && !INDETERMINATE.has(error.code);
}

/** The record of a registration that the region rejected and has not accepted since. */
export function rejectionOf(state: StateView, job: RegistrationKey, region: string): QueuedWrite | undefined {
  const id = requestIdOf(job);
  for (const { RequestID, AccessorID, Queued } of state.queuedWrites.values()) {
    const isOfJob = RequestID === id && AccessorID === LEADER_ACCESSOR;
    if (isOfJob && Queued?.Region === region && Queued.Status === "refused") return Queued;
  }
  return undefined;
}

/** Records why the region rejected a job. Without `reason`, records that a previously rejected job was accepted. */
export async function recordResponse(
  term: number,
  { state, propose }: LeaderContext,
  { job, region, reason }: { readonly job: RegistrationKey; readonly region: string; readonly reason?: string },
  signal: AbortSignal,
): Promise<void> {
  const known = rejectionOf(state, job, region);
  if (known?.StatusDescription === reason) return;
  const status = { Status: reason === undefined ? "done" : "refused", StatusDescription: reason ?? "" };
  if (known !== undefined) {
    await propose({ $case: "MoveQueuedWrite", value: { ...status, Term: term, ID: known.ID } }, { signal });
    return;
  }
  const { Namespace, JobID: Subject } = job;
  const Queued = QueuedWrite.create({ ...status, Region: region, Method: "jobs.takeCopy", Namespace, Subject });
  const Owed = OwedWrite.create({ Queued, RequestID: requestIdOf(job), AccessorID: LEADER_ACCESSOR });
  await propose({ $case: "QueueWrite", value: { Owed } }, { signal });
}
