import type { ProposeOptions } from "@steppe/log";
import { type Call, type Clock, formatTraceparent, isErrorCode, SteppeError, type Tracer } from "@steppe/model";
import type { Command, Outcome, WriteOptions } from "@steppe/proto";
import { KEY_REUSED, readIndexOf, type StateView } from "@steppe/state";
import type { Replica } from "./replica.ts";

/** Must equal Nomad's message exactly, because tools match on it. */
const REJECTED = "Job registration, dispatch, and scale are disabled by the scheduler configuration";

/** Throws `permission-denied` while `RejectJobRegistration` is set to shed load. Management tokens are exempt. */
export function refuseIfRejecting(view: StateView, { access }: Pick<Call, "access">): void {
  if (access?.isManagement) return;
  if (view.schedulerConfiguration.RejectJobRegistration) throw new SteppeError("permission-denied", REJECTED);
}

/** Whether a request ID was first used for a different request. An empty fingerprint matches any request. */
function isAnother(first: string, fingerprint: string): boolean {
  return first !== "" && fingerprint !== "" && first !== fingerprint;
}

export interface Writer {
  /** The current time, for commands that carry a timestamp. */
  wallNs(): number;
  /** Proposes a command and resolves with its outcome. Throws the state machine's refusal as a `SteppeError`. */
  write(options: WriteOptions | undefined, call: Call, kind: NonNullable<Command["Kind"]>): Promise<Outcome>;
}

/** Returns a successful outcome. Throws if the command was refused, or if its request ID belongs to another request. */
export function settled(outcome: Outcome, fingerprint: string): Outcome {
  if (isAnother(outcome.Fingerprint, fingerprint)) throw new SteppeError("key-reused", KEY_REUSED);
  const refusal = outcome.Refusal;
  if (refusal === undefined) return outcome;
  throw new SteppeError(isErrorCode(refusal.Code) ? refusal.Code : "internal", refusal.Message);
}

export function createWriter({ proposer }: Replica, clock: Clock, tracer?: Tracer): Writer {
  const commit = (kind: NonNullable<Command["Kind"]>, options: ProposeOptions, { span: parent }: Call) => {
    if (tracer === undefined || parent === undefined) return proposer.propose(kind, options);
    const span = tracer.start({ name: "commit", detail: kind.$case, waiting: "the log" }, parent, parent);
    const traceparent = formatTraceparent(span);
    const propose = () => proposer.propose(kind, { ...options, traceparent });
    return tracer.endAfter(span, propose, ({ Refusal }) => Refusal?.Code);
  };
  /** Calls of which a command has been applied. Their further commands go on without the caller, to finish the write. */
  const begun = new WeakSet<Call>();
  return {
    wallNs: () => clock.wallNs(),
    async write(options, call, kind) {
      const unlessSent = begun.has(call) ? undefined : call.signal;
      const { RequestID: requestId = "", Fingerprint: fingerprint = "", WaitUntil } = options ?? {};
      // The outcome of a queued write is remembered longer, to deduplicate a late delivery.
      const rememberLong = WaitUntil !== undefined || undefined;
      const named = requestId === "" ? {} : { requestId, fingerprint, rememberLong };
      for (;;) {
        const outcome = await commit(kind, { ...named, unlessSent, timeoutMs: call.timeoutMs }, call);
        begun.add(call);
        // Only an optimistic command, which carries the index that it was checked against, is refused with
        // `stale-read`. For any other command, that outcome belongs to an earlier attempt with the same request ID, so
        // propose again.
        if (outcome.Refusal?.Code !== "stale-read" || readIndexOf(kind) !== undefined)
          return settled(outcome, fingerprint);
      }
    },
  };
}
