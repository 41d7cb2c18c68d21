import { once } from "node:events";
import { createServer, request as httpRequest, type RequestOptions } from "node:http";
import { request as httpsRequest } from "node:https";
import type { AddressInfo } from "node:net";
import { pipeline } from "node:stream";

export interface LossyProxy extends Disposable {
  readonly address: string;
  /** The `Idempotency-Key` of each write that it has passed on. */
  readonly keys: readonly unknown[];
  /** Breaks every connection. */
  cut(): void;
}

/** An HTTP proxy on loopback. Once the agent has responded to a write, `losesResponse` can break the connection instead. */
export async function lossyProxy(
  agent: RequestOptions,
  losesResponse: (status: number) => boolean | Promise<boolean> = () => false,
): Promise<LossyProxy> {
  const keys: unknown[] = [];
  const request = agent.protocol === "https:" ? httpsRequest : httpRequest;
  const server = createServer((incoming, outgoing) => {
    const { method, url: path, headers } = incoming;
    if (method !== "GET") keys.push(headers["idempotency-key"]);
    const sent = request({ ...agent, method, path, headers }, async (response) => {
      const status = response.statusCode ?? 0;
      if (method !== "GET" && (await losesResponse(status))) return void outgoing.destroy();
      outgoing.writeHead(status, response.headers);
      pipeline(response, outgoing, () => undefined);
    });
    incoming.pipe(sent).on("error", () => outgoing.destroy());
    outgoing.on("close", () => sent.destroy());
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    keys,
    cut: () => server.closeAllConnections(),
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
