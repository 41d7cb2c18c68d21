import { Barrier, type Outcome } from "@steppe/proto";
import type { WriteCall } from "./calls.ts";
import type { Region } from "./region.ts";

/**
 * The outcome of the request's first attempt, if the log has one. For a handler whose checks would reject a retry because
 * of what that attempt changed. Like any retry, it throws the first refusal, or `key-reused` for a different request.
 */
export function firstOutcome(call: WriteCall, { replica }: Region): Promise<Outcome> | undefined {
  const isRetry = replica.state.outcomeOf(call.options?.RequestID ?? "") !== undefined;
  return isRetry ? call.write("Barrier", Barrier.create()) : undefined;
}
