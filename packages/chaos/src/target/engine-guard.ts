// The Docker engine as the commands of a run see it: a socket that passes on the requests that `EngineRules` allows.
//
// `COMPOSE_PROJECT_NAME` and `COMPOSE_FILE` point `docker compose` at the copy, but `-p`, `-f` and `docker exec shop-db`
// get round both variables. A command's text does not show those in a script or a Makefile, whereas a request does.
//
// A wrapper on the PATH would have to parse Docker's command line, in which `postgres` may be a container, a user or a
// database, and would miss the SDKs. The guard refuses and does not redirect, so it never changes what a command means.
// It lists what is safe, so a route that Docker adds later is refused.
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, request as forward, type IncomingMessage, ServerResponse } from "node:http";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";
import type { ComposeCopy } from "@steppe/cluster";
import { openEngine } from "./engine.ts";
import { EngineRules, Refusal } from "./engine-rules.ts";
import { findOriginal } from "./original-project.ts";

/** Resolves with the value for `DOCKER_HOST`. The socket closes, with all its connections, when the signal aborts. */
export async function openEngineGuard(
  cluster: string,
  copy: ComposeCopy,
  onRefusal: (reason: string) => void,
  signal: AbortSignal,
): Promise<string> {
  const { names: originals } = await findOriginal(copy);
  signal.throwIfAborted();
  // The directory is private, since its sockets give as much power as the engine's.
  const folder = mkdtempSync(join(tmpdir(), "steppe-engine-"));
  signal.addEventListener("abort", () => rmSync(folder, { recursive: true, force: true }));
  const [path, socketPath] = [join(folder, "docker.sock"), join(folder, "engine.sock")];
  const rules = new EngineRules({ cluster, copy, originals, socket: path }, await openEngine(socketPath, signal));
  const fail = (response: ServerResponse, error: Error): void => {
    if (error instanceof Refusal) onRefusal(error.message);
    if (response.headersSent) return void response.destroy();
    response.writeHead(error instanceof Refusal ? 403 : 502, { "content-type": "application/json" });
    response.end(JSON.stringify({ message: error.message }));
  };
  // A build may take any time to send its context.
  const server = createServer({ requestTimeout: 0, keepAliveTimeout: 0 }, (request, response) => {
    rules
      .check(request)
      .then((body) => relay(socketPath, request, body, response))
      .catch((error) => fail(response, error));
  });
  server.on("upgrade", (request, client: Socket, head) => {
    client.on("error", () => undefined).unshift(head);
    rules
      .check(request)
      .then(() => tunnel(socketPath, request, client))
      .catch((error) => fail(lastResponse(request, client), error));
  });
  signal.addEventListener("abort", () => server.closeAllConnections());
  await once(server.listen({ path, signal }), "listening");
  return `unix://${path}`;
}

/** `body` replaces that of the request. */
async function relay(socketPath: string, request: IncomingMessage, body: string | undefined, response: ServerResponse) {
  const { method, url: path, headers } = request;
  const upstream = forward({ socketPath, method, path, headers }).on("error", () => undefined);
  response.once("close", () => upstream.destroy());
  if (body === undefined) request.pipe(upstream);
  else {
    for (const name of ["content-length", "transfer-encoding"]) upstream.removeHeader(name);
    upstream.setHeader("content-length", Buffer.byteLength(body)).end(body);
  }
  const [reply] = (await once(upstream, "response")) as [IncomingMessage];
  // `docker run` starts its container only after the head of the response to `wait`.
  response.writeHead(reply.statusCode ?? 502, reply.headers).flushHeaders();
  await pipeline(reply, response);
}

/** An engine that declines the upgrade closes the connection, so no unchecked request can follow on it. */
async function tunnel(socketPath: string, request: IncomingMessage, client: Socket): Promise<void> {
  // Before Node 26, this is empty, and the body comes from the socket.
  const body = await buffer(request);
  const length = body.length > 0 && { "content-length": body.length, "transfer-encoding": undefined };
  const headers = Object.entries({ ...request.headers, ...length }).filter(([, value]) => value !== undefined);
  const lines = [`${request.method} ${request.url} HTTP/1.1`, ...headers.map((it) => it.join(": "))];
  const engine = connect(socketPath).on("error", () => client.destroy());
  engine.write(Buffer.concat([Buffer.from(`${lines.join("\r\n")}\r\nconnection: close\r\n\r\n`), body]));
  client.pipe(engine).pipe(client);
  client.once("close", () => engine.destroy());
}

function lastResponse(request: IncomingMessage, client: Socket): ServerResponse {
  const response = new ServerResponse(request.resume());
  response.assignSocket(client.resume());
  return response.once("finish", () => client.end());
}
