import { ApiError } from "@steppe/api-client";
import type { Loaded } from "../api/use-loaded.ts";

/** What is there instead of something that is not loaded, and a word above what is old. */
export function Problem({ of: { value, error }, what }: { readonly of: Loaded<unknown>; readonly what: string }) {
  if (error !== undefined) {
    const isOld = value !== undefined;
    return (
      <p class="problem" role="alert">
        Could not {isOld ? "refresh" : "load"} {what}: {reasonOf(error)}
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
  if (error.status === 403) return `${error.message}. Use an ACL token with the required permission.`;
  if (error.message === "No path to region") return "The region is unreachable from this server.";
  return error.message;
}
