import { type Call, DAY, type RegionServices } from "@steppe/model";
import { type OwedWrite, QueuedWrite, WriteOptions } from "@steppe/proto";
import type { StateView } from "@steppe/state";
import type { LeaderContext } from "../context.ts";
import { deliverEarlierJobs } from "./order.ts";
import { isNotApplied, isRejection } from "./rejections.ts";
import { SEND_TIMEOUT_MS } from "./send-job.ts";

/**
 * Makes one attempt to deliver a queued write, and rejects if a retry is needed. The write is marked as sent first:
 * from then on it cannot be cancelled, and a new leader resends it to learn the outcome.
 */
export async function deliverWrite(
  term: number,
  { state, route, propose, clock }: LeaderContext,
  write: OwedWrite,
  signal: AbortSignal,
): Promise<void> {
  const queued = write.Queued as QueuedWrite;
  const mark = async (Status: string, StatusDescription = "") => {
    const value = { Term: term, ID: queued.ID, Status, StatusDescription };
    const { Refusal } = await propose({ $case: "MoveQueuedWrite", value }, { signal });
    if (Refusal !== undefined && Refusal.Code !== "not-found") throw new Error(Refusal.Message);
    return Refusal === undefined;
  };
  const expiry = expiryOf(write, clock.wallNs());
  if (expiry !== undefined) return void (await mark(...expiry));
  await deliverEarlierJobs(state, queued, route);
  const isFirstAttempt = queued.Status === "waiting";
  // `mark` returns false if the write was cancelled meanwhile.
  if (isFirstAttempt && !(await mark("sent"))) return;
  try {
    await sendWrite(write, route, state, clock.wallNs(), { signal, timeoutMs: SEND_TIMEOUT_MS });
  } catch (error) {
    if (isRejection(error)) return void (await mark("refused", error.message));
    if (isNotApplied(error) && isFirstAttempt) await mark("waiting");
    throw error;
  }
  await mark("done");
}

/** Sends a queued write to its region. Idempotent. Rejects with that region's error. */
export async function sendWrite(
  { Queued, RequestID, Fingerprint, AccessorID, Request, Traceparent }: OwedWrite,
  route: (region: string) => Pick<RegionServices, "federation">,
  state: StateView,
  now: number,
  call: Call,
): Promise<void> {
  const { Region, Namespace, Method, Expires: WaitUntil } = Queued ?? QueuedWrite.create();
  const Write = { ...WriteOptions.create(), Region, Namespace, RequestID, Fingerprint, WaitUntil, Traceparent };
  // If the token was deleted, send its accessor ID as an invalid secret, so the write is rejected, not run anonymously.
  const CallerToken = state.acl.tokens.get(AccessorID)?.SecretID ?? AccessorID;
  await route(Region).federation.takeQueuedWrite(
    { Write, Method, Request, CallerToken, HasTimeLeft: WaitUntil > now },
    call,
  );
}

/** The final status of a write that has waited for too long. */
export function expiryOf({ Queued }: OwedWrite, now: number): readonly [status: string, why: string] | undefined {
  const { Expires, Status, Region } = Queued as QueuedWrite;
  if (Status === "waiting" && Expires <= now)
    return ["expired", `region "${Region}" was unreachable or overloaded until the write expired`];
  if (Expires + DAY > now) return undefined;
  return ["unknown", `region "${Region}" did not respond and may have applied the write`];
}
