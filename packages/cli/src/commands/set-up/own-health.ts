// Asks this machine's own agent for its health, which needs no ACL token.
import { X509Certificate } from "node:crypto";
import { request as plainRequest } from "node:http";
import { request as secureRequest } from "node:https";
import { json } from "node:stream/consumers";
import { TLSSocket } from "node:tls";
import type { AgentConfig } from "@steppe/agent";
import type { MachineFolder } from "@steppe/machines";
import { replyTo } from "@steppe/runtime/http-reply";

const TIMEOUT_MS = 5000;
const LOOPBACK: ReadonlyMap<string, string> = new Map([
  ["0.0.0.0", "127.0.0.1"],
  ["::", "::1"],
]);

export type Health = "healthy" | "unhealthy";

/** Undefined unless this machine's agent answers. */
export async function ownHealth(config: AgentConfig, folder: MachineFolder): Promise<Health | undefined> {
  const { cert, key } = folder.material();
  const host = LOOPBACK.get(config.addresses.http) ?? config.addresses.http;
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const options = { host, port: config.ports.http, path: "/v1/agent/health", agent: false, signal };
  // The agent is known by its key: its certificate may have expired, or be of the installation that -force has left.
  const request = config.tls?.http
    ? secureRequest({ ...options, cert, key, rejectUnauthorized: false })
    : plainRequest(options);
  try {
    const reply = await replyTo(request.end());
    const presented = reply.socket instanceof TLSSocket ? reply.socket.getPeerX509Certificate() : undefined;
    if (config.tls?.http && !presented?.publicKey.equals(new X509Certificate(cert).publicKey)) return undefined;
    const { server, client } = (await json(reply)) as { readonly server?: object; readonly client?: object };
    if (server === undefined && client === undefined) return undefined;
    return reply.statusCode === 200 ? "healthy" : "unhealthy";
  } catch {
    return undefined;
  } finally {
    request.destroy();
  }
}
