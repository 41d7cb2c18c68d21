import { type Allocation, ApiError } from "@steppe/api-client";

/** Whether none of its tasks can run again. */
export function hasEnded({ ClientStatus }: Pick<Allocation, "ClientStatus">): boolean {
  return ["complete", "failed", "lost"].includes(ClientStatus);
}

export const COLLECTED = "The node has garbage collected this allocation, with its logs and files.";

/** Whether a node's refusal means `COLLECTED`. It says the same of an allocation that it has not received yet. */
export function isCollected(allocation: Allocation, error: Error | undefined): boolean {
  return hasEnded(allocation) && error instanceof ApiError && error.message.startsWith("Unknown allocation");
}
