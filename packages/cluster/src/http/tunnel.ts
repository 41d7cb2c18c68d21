// HTTP CONNECT tunnels. The host reaches tasks in containers through the cluster's router container. CLI commands
// tunnel through the cluster's daemon.

import { once } from "node:events";
import { type OutgoingHttpHeaders, request } from "node:http";
import type { Duplex } from "node:stream";
import { pipeline } from "node:stream/promises";
import { joinAddress } from "@steppe/model/address";

const TIMEOUT_MS = 30_000;
/** Why a tunnel is refused. On exactly this text, `packages/chaos` falls back to a direct connection. */
export const NO_TASK = "not the address of a task";

/** Opens a tunnel through the proxy at `url`. If the proxy refuses, rejects with the response's reason phrase. */
export async function openTunnel(
  url: string,
  host: string,
  port: number,
  headers?: OutgoingHttpHeaders,
): Promise<Duplex> {
  const path = joinAddress(host, port);
  const sent = request(url, { method: "CONNECT", path, headers, agent: false, timeout: TIMEOUT_MS });
  sent.on("timeout", () => sent.destroy(new Error("ETIMEDOUT")));
  const [{ statusCode, statusMessage }, socket, head] = await once(sent.end(), "connect");
  socket.setTimeout(0).unshift(head);
  if (statusCode === 200) return socket;
  socket.destroy();
  throw new Error(statusMessage);
}

/** Handles a server's `connect` event. If `connect` rejects, its message is the reason phrase of a 502 response. */
export async function serveTunnel(
  [{ url = "" }, client, head]: readonly [{ url?: string | undefined }, Duplex, Buffer],
  connect: (host: string, port: number) => Promise<Duplex>,
): Promise<void> {
  client.on("error", () => client.destroy());
  const [, host = "", port] = /^\[?(.+?)\]?:(\d+)$/.exec(url) ?? [];
  const upstream = await connect(host, Number(port)).catch((error: Error) => error);
  if (upstream instanceof Error)
    return void client.resume().end(`HTTP/1.1 502 ${upstream.message.replace(/[^ -~]+/g, " ")}\r\n\r\n`);
  client.write("HTTP/1.1 200 Connection Established\r\n\r\n");
  upstream.write(head);
  // A failure closes both connections, so it needs no other reporting.
  await pipeline(client, upstream, client).catch(() => upstream.destroy());
}
