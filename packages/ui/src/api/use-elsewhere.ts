import { ApiError, ignoreApiError } from "@steppe/api-client";
import { address } from "../address.ts";
import { EVERYWHERE } from "./request.ts";
import { type Loaded, useLoaded } from "./use-loaded.ts";

interface Everywhere {
  readonly region: string;
  readonly namespace: string;
  readonly signal: AbortSignal;
}

/**
 * Nomad's links name no region. If the region that serves the UI lacks what such a link leads to, this goes on to the
 * address that `find` returns.
 */
export function useElsewhere(
  { error, isGone }: Loaded<unknown>,
  find: (everywhere: Everywhere) => Promise<string | undefined>,
): void {
  const { path, query } = address.value;
  const isMissing = !query.get("region") && !isGone && error instanceof ApiError && error.status === 404;
  useLoaded(`elsewhere ${path.join("/")} ${isMissing}`, async (signal) => {
    const found = isMissing && (await find({ region: EVERYWHERE, namespace: "*", signal }).catch(ignoreApiError));
    if (found && !signal.aborted) location.replace(found);
  });
}
