import { ApiError } from "@steppe/api-client";
import type { Loaded } from "../api/use-loaded.ts";

/** What is there instead of something that is not loaded, and a word above what is old. */
export function Problem({ of: { value, error }, what }: { readonly of: Loaded<unknown>; readonly what: string }) {
  if (error !== undefined) {
    const isOld = value !== undefined;
    return (
      <p class="problem" role="alert">
        {reasonOf(error)}
        {isOld && ` What is shown of ${what} may be old.`}
      </p>
    );
  }
  return value === undefined ? (
    <p class="loading" role="status">
      Loading {what} …
    </p>
  ) : null;
}

export function reasonOf(error: Error): string {
  if (!(error instanceof ApiError)) return error.message;
  if (error.status === 403) return `${error.message}: a token with that right is needed.`;
  if (error.message === "No path to region") return "The region cannot be reached from here.";
  return error.message;
}
