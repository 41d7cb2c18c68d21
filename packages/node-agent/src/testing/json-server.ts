// A small JSON server on loopback, on which the Consul and Vault doubles are built.
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import type { ApiPlace } from "../json-api.ts";

export type JsonBody = Readonly<Record<string, unknown>>;

export interface JsonRequest {
  readonly method: string;
  readonly path: string;
  readonly query: URLSearchParams;
  readonly headers: IncomingMessage["headers"];
  /** An empty object if the request has no body. */
  readonly body: JsonBody;
}

export interface JsonReply {
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
}

export interface JsonServer {
  readonly place: ApiPlace;
  close(): Promise<void>;
}

export async function startJsonServer(
  answer: (request: JsonRequest) => Promise<JsonReply> | JsonReply,
): Promise<JsonServer> {
  const server = createServer(async (request, response) => {
    const chunks: Buffer[] = [];
    for await (const chunk of request as AsyncIterable<Buffer>) chunks.push(chunk);
    const url = new URL(request.url ?? "", "http://server");
    const text = Buffer.concat(chunks).toString();
    const { method = "", headers } = request;
    const asked = { method, path: decodeURIComponent(url.pathname), query: url.searchParams, headers };
    const reply = await answer({ ...asked, body: text === "" ? {} : JSON.parse(text) });
    response.writeHead(reply.status ?? 200, reply.headers);
    response.end(reply.body === undefined ? "" : JSON.stringify(reply.body));
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  return {
    place: {
      address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
      tls: { ca: "", cert: "", key: "", serverName: "", verify: true },
    },
    close: async () => {
      server.closeAllConnections();
      await new Promise((closed) => server.close(closed));
    },
  };
}
