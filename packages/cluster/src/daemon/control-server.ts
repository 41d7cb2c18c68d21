// The control API, on loopback. docs/faults.md lists the requests.
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import { finished, pipeline } from "node:stream/promises";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import type { BaseCluster } from "../base-cluster.ts";
import type { Operation } from "../faults/operations.ts";
import { readOperation } from "../faults/read-operation.ts";
import { reserveEntry } from "../folder/manifest.ts";
import type { Controls } from "./controls.ts";

const LOOPBACK = /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/;
const BODY_MAX = 64 * 1024;

export interface ControlServer {
  /** `http://127.0.0.1:port`. */
  readonly url: string;
  /** Starts handling requests, which wait until then. `down` ends the cluster, after the response to that request. */
  serve(controls: Controls, down: () => void): void;
  close(): void;
}

/** Listens before there is a cluster, so that its agents' configuration can have the address. */
export async function openControls(port = 0): Promise<ControlServer> {
  const serving = Promise.withResolvers<{ readonly controls: Controls; readonly down: () => void }>();
  // The request of a ledger writer lasts as long as a chaos run. Idle connections stay open: a request that is sent just
  // as the server closes one would fail, and an operation is not safe to repeat.
  const server = createServer({ requestTimeout: 0, keepAliveTimeout: 0 }, (request, response) => {
    const handled = serving.promise.then(({ controls, down }) => handle(controls, down, request, response));
    handled.catch((error: unknown) => {
      if (response.headersSent) response.destroy();
      else reply(response, 400, { error: error instanceof Error ? error.message : String(error) });
    });
  });
  server.on("connect", ({ url = "" }, client, head) => {
    client.on("error", () => client.destroy());
    void serving.promise.then(({ controls }) => tunnel(controls.cluster, url, client, head));
  });
  await new Promise<void>((resolve, reject) => server.once("error", reject).listen(port, "127.0.0.1", resolve));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    serve: (controls, down) => serving.resolve({ controls, down }),
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
}

async function handle(
  controls: Controls,
  down: () => void,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const { method = "", headers } = request;
  // Rejects pages of other sites, even if their DNS name resolves to this machine.
  const { origin, host = "" } = headers;
  if (!LOOPBACK.test(host) || (origin !== undefined && !LOOPBACK.test(origin.replace(/^https?:\/\//, "")))) {
    return reply(response, 403, { error: "the Host and Origin headers must name a loopback address" });
  }
  if (origin !== undefined) response.setHeader("access-control-allow-origin", origin);
  response.setHeader("access-control-allow-headers", "content-type");
  const url = new URL(request.url ?? "/", "http://cluster");
  switch (`${method} ${url.pathname}`) {
    case "GET /v1/cluster":
      return reply(response, 200, await controls.status({ leaders: url.searchParams.get("leaders") !== "false" }));
    case "GET /v1/events": {
      const after = Number(url.searchParams.get("after") ?? 0);
      if (headers.accept !== "text/event-stream") {
        return reply(
          response,
          200,
          controls.events.filter(({ id }) => id > after),
        );
      }
      return stream(controls, after, response);
    }
    case "POST /v1/operations":
      return reply(response, 200, await operate(controls, readOperation(await bodyOf(request)), url.searchParams));
    case "GET /v1/allocations":
      return reply(response, 200, await controls.cluster.liveAllocations(url.searchParams.get("region") ?? ""));
    case "GET /v1/ledger":
      return reply(
        response,
        200,
        await controls.cluster.ledger.check({ since: url.searchParams.get("since") ?? undefined }),
      );
    case "POST /v1/ledger/writer":
      return await writeWhileOpen(controls.cluster, request, response);
    case "POST /v1/logs": {
      const folder = reserveEntry(controls.cluster.folder, "saved.logs");
      removeTreeSync(folder);
      await controls.cluster.saveLogs(folder);
      return reply(response, 200, { folder });
    }
    case "POST /v1/down":
      response.once("close", down);
      return reply(response, 200, {});
    default:
      return method === "OPTIONS" ? reply(response, 200, {}) : reply(response, 404, { error: "no such path" });
  }
}

async function operate(controls: Controls, operation: Operation, query: URLSearchParams): Promise<object> {
  if (query.has("check") && query.get("check") !== "false") {
    controls.cluster.check(operation);
    return {};
  }
  if (query.get("observe") === "false") return { fault: await controls.cluster.apply(operation) };
  return await controls.perform(operation);
}

/** Tied to the request, so that a caller that dies leaves no writer behind. */
async function writeWhileOpen(
  { ledger }: BaseCluster,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const writing = ledger.startWriting();
  response.flushHeaders();
  try {
    await finished(request.resume());
  } finally {
    await writing.stop();
  }
  response.end();
}

/** Serves `CONNECT host:port`, by which a probe reaches a task in a container. */
async function tunnel(cluster: BaseCluster, address: string, client: Duplex, head: Buffer): Promise<void> {
  const [, host = "", port = ""] = /^\[?(.+?)\]?:(\d+)$/.exec(address) ?? [];
  let upstream: Duplex;
  try {
    upstream = await cluster.connect(host, Number(port));
  } catch (error) {
    const reason = (error as Error).message.replace(/[^ -~]+/g, " ");
    client.resume().end(`HTTP/1.1 502 ${reason}\r\n\r\n`);
    return;
  }
  client.write("HTTP/1.1 200 Connection Established\r\n\r\n");
  upstream.write(head);
  // Either side learns of a failure by its closed connection.
  await pipeline(client, upstream, client).catch(() => upstream.destroy());
}

function stream(controls: Controls, after: number, response: ServerResponse): void {
  response.writeHead(200, { "content-type": "text/event-stream", "cache-control": "no-store" });
  // The first event may take long, and the client should know that it is connected.
  response.flushHeaders();
  const send = (event: object) => response.write(`data: ${JSON.stringify(event)}\n\n`);
  for (const event of controls.events) if (event.id > after) send(event);
  response.once("close", controls.onEvent(send));
}

async function bodyOf(request: IncomingMessage): Promise<unknown> {
  let text = "";
  for await (const chunk of request.setEncoding("utf8")) {
    text += chunk;
    if (text.length > BODY_MAX) throw new Error(`the request body exceeds ${BODY_MAX / 1024} KiB`);
  }
  return JSON.parse(text);
}

function reply(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { "content-type": "application/json" }).end(`${JSON.stringify(body)}\n`);
}
