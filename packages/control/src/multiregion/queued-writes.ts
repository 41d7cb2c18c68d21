import { DAY } from "@steppe/model";
import type { OwedWrite, QueuedWrite } from "@steppe/proto";
import type { RolloutNeeds } from "./needs.ts";
import { deliverEarlierCopies } from "./order.ts";
import { isNotDone, isRefusal } from "./refusals.ts";

const CALL_MS = 5_000;

type Needs = Pick<RolloutNeeds, "clock" | "propose" | "route" | "view" | "writes">;

/**
 * Brings a write that is kept for another region one step further; rejects when it is to be tried again. That it is
 * sent is written down first: from then on nobody can take it back, and a new leader asks what became of it.
 */
export async function handOverWrite(term: number, needs: Needs, owed: OwedWrite, signal: AbortSignal): Promise<void> {
  const { ID, Status: before } = owed.Queued as QueuedWrite;
  const move = async (Status: string, StatusDescription = "") => {
    const value = { Term: term, ID, Status, StatusDescription };
    const { Refusal } = await needs.propose({ $case: "MoveQueuedWrite", value }, { signal });
    if (Refusal !== undefined && Refusal.Code !== "not-found") throw new Error(Refusal.Message);
    return Refusal === undefined;
  };
  const tooLate = lateness(owed, needs.clock.wallNs());
  if (tooLate !== undefined) return void (await move(...tooLate));
  await deliverEarlierCopies(needs.view, owed.Queued as QueuedWrite, needs.route);
  // Somebody may have taken it back meanwhile.
  if (before === "waiting" && !(await move("sent"))) return;
  try {
    await needs.writes?.send(owed, { signal, timeoutMs: CALL_MS });
  } catch (error) {
    if (isRefusal(error)) return void (await move("refused", error.message));
    if (isNotDone(error) && before === "waiting") await move("waiting");
    throw error;
  }
  await move("done");
}

/** What becomes of a write that has waited for too long. */
export function lateness({ Queued }: OwedWrite, now: number): readonly [status: string, why: string] | undefined {
  const { Expires, Status, Region } = Queued as QueuedWrite;
  if (Status === "waiting" && Expires <= now)
    return ["expired", `region "${Region}" was unreachable until the write expired`];
  if (Expires + DAY > now) return undefined;
  return ["unknown", `region "${Region}" did not respond and may have applied the write`];
}
