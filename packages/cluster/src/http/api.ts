// Published types must not refer to this module, because `@steppe/api-client` is not published.
import { Agent } from "node:http";
import { ApiClient, nodeTransport } from "@steppe/api-client";

/** A server allows one address 100 connections, so idle ones must not use up the user's share. */
export const transport = nodeTransport({ agent: new Agent({ keepAlive: true, maxFreeSockets: 16 }) });

export function apiAt(baseUrl: string, token: string | undefined, timeoutMs: number): ApiClient {
  return new ApiClient({ transport, baseUrl, token, timeoutMs });
}
