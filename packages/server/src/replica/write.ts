import { type Call, type Clock, isErrorCode, SteppeError } from "@steppe/model";
import type { Command, Outcome, WriteOptions } from "@steppe/proto";
import { KEY_REUSED, readIndexOf, type StateView } from "@steppe/state";
import type { Replica } from "./replica.ts";

/** Letter for letter the API's: tools match it. */
const REJECTED = "Job registration, dispatch, and scale are disabled by the scheduler configuration";

/** While jobs are shed as load, only management tokens get through. Throws `permission-denied`. */
export function refuseIfRejecting(view: StateView, { access }: Pick<Call, "access">): void {
  if (access?.isManagement) return;
  if (view.schedulerConfiguration.RejectJobRegistration) throw new SteppeError("permission-denied", REJECTED);
}

/** The ID was given to something else before. A request without a fingerprint is whatever the ID stands for. */
function isAnother(first: string, fingerprint: string): boolean {
  return first !== "" && fingerprint !== "" && first !== fingerprint;
}

export interface Writer {
  /** The stamp for commands that carry a point in time. */
  wallNs(): number;
  /** Takes a command through the log. A refusal by the state machine is thrown as it stands. */
  write(options: WriteOptions | undefined, call: Call, kind: NonNullable<Command["Kind"]>): Promise<Outcome>;
}

/** The outcome of a request, or what it says against it, thrown. */
export function settled(outcome: Outcome, fingerprint: string): Outcome {
  if (isAnother(outcome.Fingerprint, fingerprint)) throw new SteppeError("key-reused", KEY_REUSED);
  const refusal = outcome.Refusal;
  if (refusal === undefined) return outcome;
  throw new SteppeError(isErrorCode(refusal.Code) ? refusal.Code : "internal", refusal.Message);
}

/** `keepsWrites`: whether all servers of the region know those that come late. */
export function createWriter({ proposer }: Replica, clock: Clock, keepsWrites: () => boolean = () => true): Writer {
  return {
    wallNs: () => clock.wallNs(),
    async write(options, call, kind) {
      // The client going away does not take back a write: no signal is passed on.
      const { RequestID: requestId = "", Fingerprint: fingerprint = "", WaitUntil } = options ?? {};
      const rememberLong = (WaitUntil !== undefined && keepsWrites()) || undefined;
      const named = requestId === "" ? {} : { requestId, fingerprint, rememberLong };
      for (;;) {
        const outcome = await proposer.propose(kind, { ...named, timeoutMs: call.timeoutMs });
        // The rejection of an optimistic attempt with the same request ID says nothing about this command.
        if (outcome.Refusal?.Code !== "stale-read" || readIndexOf(kind) !== undefined)
          return settled(outcome, fingerprint);
      }
    },
  };
}
