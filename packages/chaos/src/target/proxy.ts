// An HTTP CONNECT proxy on loopback, by which a program on this machine reaches the tasks in containers.
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { addAbortSignal } from "node:stream";
import { serveTunnel } from "@steppe/cluster";
import { isFromOwner, NOT_THE_OWNER, ownerOf } from "@steppe/runtime/owner";
import type { ChaosTarget } from "./target.ts";

/** Resolves with its URL. It closes, with all its connections, when the signal aborts. */
export async function openProxy(target: ChaosTarget, signal: AbortSignal): Promise<string> {
  const server = createServer((_, response) => response.writeHead(405).end("only CONNECT is supported: use curl -p\n"));
  server.on("connect", (request, client, head) =>
    serveTunnel([request, addAbortSignal(signal, client), head], async (host, port) => {
      // A tunnel reaches the agents too, which trust the cluster's network.
      if (!(await isFromOwner(request.socket, ownerOf()))) throw new Error(NOT_THE_OWNER);
      return await (target.connectToTask ?? target.connect).call(target, host, port);
    }),
  );
  await once(server.listen({ port: 0, host: "127.0.0.1", signal }), "listening");
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
