import { Agent } from "node:http";
import { ApiClient, nodeTransport } from "@steppe/api-client";

/**
 * Keeps few idle connections: by default a Steppe server allows 100 connections per client address, and the user's own
 * clients come from the same address.
 */
export const transport = nodeTransport({ agent: new Agent({ keepAlive: true, maxFreeSockets: 16 }) });

export function apiAt(baseUrl: string, token: string | undefined, timeoutMs: number): ApiClient {
  return new ApiClient({ transport, baseUrl, token, timeoutMs });
}
