import { ignoreApiError } from "@steppe/api-client";
import { address } from "../address.ts";
import { EVERYWHERE } from "./request.ts";
import { isMissing, type Loaded, useLoaded } from "./use-loaded.ts";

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
  loaded: Loaded<unknown>,
  find: (everywhere: Everywhere) => Promise<string | undefined>,
): void {
  const { path, query } = address.value;
  const isElsewhere = !query.get("region") && isMissing(loaded) && !loaded.isGone;
  useLoaded(`elsewhere ${path.join("/")} ${isElsewhere}`, async (signal) => {
    const found = isElsewhere && (await find({ region: EVERYWHERE, namespace: "*", signal }).catch(ignoreApiError));
    if (found && !signal.aborted) location.replace(found);
  });
}
