// An HTTP CONNECT proxy on loopback, by which a program on this machine reaches the tasks in containers.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { addAbortSignal, type Duplex } from "node:stream";
import { pipeline } from "node:stream/promises";
import type { ChaosTarget } from "./target.ts";

/** Resolves with its URL. It closes, with all its connections, when the signal aborts. */
export async function openProxy(target: ChaosTarget, signal: AbortSignal): Promise<string> {
  const tunnel = async (address: string, client: Duplex, head: Buffer): Promise<void> => {
    const [, host = "", port] = /^\[?(.+?)\]?:(\d+)$/.exec(address) ?? [];
    const upstream = await target.connect(host, Number(port));
    client.write("HTTP/1.1 200 Connection Established\r\n\r\n");
    upstream.write(head);
    await pipeline(client, upstream, client).catch(() => upstream.destroy());
  };
  const server = createServer((_, response) => response.writeHead(405).end("only CONNECT is supported: use curl -p\n"));
  server.on("connect", ({ url = "" }, client, head) => {
    addAbortSignal(signal, client).on("error", () => undefined);
    tunnel(url, client, head).catch(() => client.resume().end("HTTP/1.1 502 Bad Gateway\r\n\r\n"));
  });
  await once(server.listen({ port: 0, host: "127.0.0.1", signal }), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
