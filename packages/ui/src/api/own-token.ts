import { type AclToken, ApiError } from "@steppe/api-client";
import { quietApi, token } from "./request.ts";
import { useLoaded } from "./use-loaded.ts";

/** The token in use, which may be the anonymous one. Null without ACLs, and undefined while that is not known. */
export function useOwnToken(): AclToken | null | undefined {
  const { value } = useLoaded("own token", () => tokenOf(token.value));
  return value?.AccessorID === "acls-disabled" ? null : value;
}

/** Whether a list over all namespaces may leave some out. The API does not say so. */
export function useMayBePartial(): boolean {
  return useOwnToken()?.Type === "client";
}

/** Rejects if no region knows the secret. A local token is known only to its own region. */
export async function tokenOf(secret: string): Promise<AclToken> {
  const ask = (region?: string) => quietApi.call("GET /v1/acl/token/self", { region, token: secret });
  try {
    return await ask();
  } catch (error) {
    if (secret === "" || !(error instanceof ApiError) || error.status !== 403) throw error;
    return await Promise.any((await quietApi.call("GET /v1/regions")).map(ask)).catch(() => Promise.reject(error));
  }
}
