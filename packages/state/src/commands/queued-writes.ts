// Writes for unreachable regions. Each stays queued in this region until its target region has returned an outcome.
import { DAY } from "@steppe/model";
import type { MoveQueuedWrite, Outcome, QueuedWrite, QueueWrite } from "@steppe/proto";
import type { State } from "../state.ts";
import { done, outboxTraceparent, refuse, type Step } from "../step.ts";
import { termPassed } from "./lease.ts";

/** The queue's limits in writes, finished ones included, and in bytes. Every replica holds the queue in memory. */
const QUEUED_MAX = 10_000;
const BYTES_MAX = 64 * 2 ** 20;

export const KEY_REUSED = "Idempotency-Key was used before for a different request; use a unique key for each request";

/** Queues a write. A retry with the same request ID gets the existing write, unless that ended without effect. */
export function queueWrite(state: State, step: Step, { Owed }: QueueWrite): Outcome {
  if (Owed?.Queued === undefined) return refuse(step, "invalid", "missing write");
  const { RequestID, Fingerprint, Queued: given } = Owed;
  let bytes = Owed.Request.length;
  for (const known of state.queuedWrites.values()) {
    bytes += known.Request.length;
    const { ID, Region, ModifyTime } = known.Queued as QueuedWrite;
    if (isOver(known.Queued) && ModifyTime < step.time - DAY) state.removeQueuedWrite(step, ID);
    else if (known.RequestID === RequestID && Region === given.Region && !endedWithoutEffect(known.Queued)) {
      if (known.Fingerprint !== Fingerprint) return refuse(step, "key-reused", KEY_REUSED);
      return done(step, { QueuedWriteID: ID });
    }
  }
  if (state.queuedWrites.size >= QUEUED_MAX || bytes > BYTES_MAX) {
    return refuse(step, "refused", `the write queue is full: the limit is ${QUEUED_MAX} queued writes or 64 MiB`);
  }
  const ID = step.mint();
  const { index, time } = step;
  const Queued = { ...given, ID, CreateTime: time, ModifyTime: time, CreateIndex: index, ModifyIndex: index };
  state.putQueuedWrite(step, { ...Owed, Queued, Traceparent: outboxTraceparent(state, step) });
  return done(step, { QueuedWriteID: ID });
}

export function moveQueuedWrite(state: State, step: Step, command: MoveQueuedWrite): Outcome {
  const { Term, ID, Status, StatusDescription } = command;
  if (Term !== 0 && termPassed(state, Term)) return refuse(step, "stale-term", "the lease term has passed");
  const write = state.queuedWrites.get(ID);
  if (write?.Queued === undefined) return refuse(step, "not-found", "queued write not found");
  if (Status !== "") {
    const Queued = { ...write.Queued, Status, StatusDescription, ModifyTime: step.time, ModifyIndex: step.index };
    state.putQueuedWrite(step, { ...write, Queued, Request: isOver(Queued) ? new Uint8Array(0) : write.Request });
  } else if (write.Queued.Status === "sent") {
    const text = `cannot cancel a write that was already sent to region "${write.Queued.Region}"; its status is updated when the region responds`;
    return refuse(step, "refused", text);
  } else state.removeQueuedWrite(step, ID);
  return done(step);
}

/** Whether the queued write has reached a terminal status. */
export function isOver(queued: QueuedWrite | undefined): boolean {
  return queued?.Status === "done" || endedWithoutEffect(queued);
}

function endedWithoutEffect(queued: QueuedWrite | undefined): boolean {
  return !["waiting", "sent", "done"].includes(queued?.Status ?? "");
}
