// The control API, on loopback. docs/faults.md lists the requests.
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { finished } from "node:stream/promises";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { readOperation } from "../faults/read-operation.ts";
import { reserveEntry } from "../folder/manifest.ts";
import { serveTunnel } from "../http/tunnel.ts";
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

type Served = { readonly controls: Controls; readonly down: () => void };
type Exchange = Served & { request: IncomingMessage; response: ServerResponse; query: URLSearchParams };

/** Listens before there is a cluster, so that its agents' configuration can have the address. */
export async function openControls(port = 0): Promise<ControlServer> {
  const serving = Promise.withResolvers<Served>();
  // The request of a ledger writer lasts as long as a chaos run. Idle connections stay open: a request that is sent just
  // as the server closes one would fail, and an operation is not safe to repeat.
  const server = createServer({ requestTimeout: 0, keepAliveTimeout: 0 }, (request, response) => {
    const handled = serving.promise.then((served) => handle(served, request, response));
    handled.catch((error: unknown) => {
      if (response.headersSent) response.destroy();
      else reply(response, 400, { error: error instanceof Error ? error.message : String(error) });
    });
  });
  server.on("connect", (...event) =>
    serveTunnel(event, async (host, port) => (await serving.promise).controls.cluster.connect(host, port)),
  );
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

const ROUTES: Readonly<Record<string, (exchange: Exchange) => unknown>> = {
  "GET /v1/cluster": ({ controls, query }) => controls.status({ leaders: query.get("leaders") !== "false" }),
  "GET /v1/events": events,
  "POST /v1/operations": operate,
  "GET /v1/allocations": ({ controls, query }) => controls.cluster.liveAllocations(query.get("region") ?? ""),
  "GET /v1/command": ({ controls, query }) => controls.cluster.commandIn(query.get("in") || undefined),
  "GET /v1/ledger": ({ controls, query }) => controls.cluster.ledger.check({ since: query.get("since") ?? undefined }),
  "POST /v1/ledger/writer": writeWhileOpen,
  "POST /v1/chaos-lock": lockWhileOpen,
  async "POST /v1/logs"({ controls: { cluster } }) {
    const folder = reserveEntry(cluster.folder, "saved.logs");
    removeTreeSync(folder);
    await cluster.saveLogs(folder);
    return { folder };
  },
  "POST /v1/down"({ response, down }) {
    response.once("close", down);
    return {};
  },
};

async function handle(served: Served, request: IncomingMessage, response: ServerResponse): Promise<void> {
  // Rejects pages of other sites, even if their DNS name resolves to this machine.
  const { origin, host = "" } = request.headers;
  if (!LOOPBACK.test(host) || (origin !== undefined && !LOOPBACK.test(origin.replace(/^https?:\/\//, "")))) {
    return reply(response, 403, { error: "the Host and Origin headers must name a loopback address" });
  }
  if (origin !== undefined) response.setHeader("access-control-allow-origin", origin);
  response.setHeader("access-control-allow-headers", "content-type");
  const { pathname, searchParams: query } = new URL(request.url ?? "/", "http://cluster");
  const route = request.method === "OPTIONS" ? () => ({}) : ROUTES[`${request.method} ${pathname}`];
  if (route === undefined) return reply(response, 404, { error: "no such path" });
  const body = await route({ ...served, request, response, query });
  if (!response.headersSent) reply(response, 200, body);
}

async function operate({ controls, request, query }: Exchange): Promise<object> {
  const operation = readOperation(await bodyOf(request));
  if (query.has("check") && query.get("check") !== "false") {
    controls.cluster.check(operation);
    return {};
  }
  if (query.get("observe") === "false") return { fault: await controls.cluster.apply(operation) };
  return await controls.perform(operation);
}

/** Tied to the request, so that a caller that dies leaves no writer behind. */
async function writeWhileOpen({ controls, request, response }: Exchange): Promise<void> {
  const writing = controls.cluster.ledger.startWriting();
  response.flushHeaders();
  await finished(request.resume()).finally(() => writing.stop());
  response.end();
}

const locked = new WeakSet<Controls>();

/** Tied to the connection, so that the lock ends with a run that is killed. */
async function lockWhileOpen({ controls, response }: Exchange): Promise<void> {
  if (locked.has(controls)) return reply(response, 409, { error: "another chaos run is using this cluster" });
  locked.add(controls);
  response.once("close", () => locked.delete(controls)).flushHeaders();
}

function events({ controls, request, response, query }: Exchange): unknown {
  const past = controls.events.filter(({ id }) => id > Number(query.get("after") ?? 0));
  if (request.headers.accept !== "text/event-stream") return past;
  response.writeHead(200, { "content-type": "text/event-stream", "cache-control": "no-store" });
  // The first event may take long, and the client should know that it is connected.
  response.flushHeaders();
  const send = (event: object) => response.write(`data: ${JSON.stringify(event)}\n\n`);
  for (const event of past) send(event);
  return response.once("close", controls.onEvent(send));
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
