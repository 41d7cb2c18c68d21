import { ApiError } from "@steppe/api-client";
import { isSigningIn, token } from "../api/request.ts";
import type { Loaded } from "../api/use-loaded.ts";

interface ProblemProps {
  readonly of: Loaded<unknown>;
  readonly what: string;
  /** The sentence for when it has been deleted. */
  readonly gone?: string;
}

/** What is there instead of something that is not loaded, and a word above what is old. */
export function Problem({ of: { value, error, isGone }, what, gone }: ProblemProps) {
  if (isGone) {
    return (
      <p class="notice" role="status">
        {gone ?? `Deleted: ${what} can no longer be found.`}
      </p>
    );
  }
  if (error !== undefined) {
    return (
      <p class="problem" role="alert">
        Could not {value === undefined ? "load" : "refresh"} {what}: <Failure error={error} />
      </p>
    );
  }
  return value === undefined ? (
    <p class="loading" role="status">
      Loading {what} …
    </p>
  ) : null;
}

/** The reason, and for a denial the way to another token. */
export function Failure({ error }: { readonly error: Error }) {
  if (!(error instanceof ApiError) || error.status !== 403) return <>{reasonOf(error)}</>;
  return (
    <>
      {error.message}{" "}
      <button type="button" onClick={() => (isSigningIn.value = true)}>
        {token.value === "" ? "Enter a token" : "Change token"}
      </button>
    </>
  );
}

export function reasonOf(error: Error): string {
  if (!(error instanceof ApiError)) return error.message;
  if (error.status === 403) return `${error.message}. Use an ACL token with the required permission.`;
  if (error.code === "outcome-unknown")
    return `This may have taken effect, so check before you repeat it. ${error.message}`;
  if (error.message === "No path to region") return "The region is unreachable from this server.";
  return error.message;
}
