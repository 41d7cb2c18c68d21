// The control API's HTTP server, on loopback. The routes are in `control-routes.ts`.
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { messageOf } from "@steppe/model/text";
import type { Identity } from "../host/identity.ts";
import { serveTunnel } from "../http/tunnel.ts";
import { ChaosLock } from "./chaos-lock.ts";
import { ROUTES, reply, type Served } from "./control-routes.ts";
import { isAdmitted, TOKEN_REQUIRED } from "./control-token.ts";
import type { Controls } from "./controls.ts";

const LOOPBACK = /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/;
const TUNNEL_DENIED = `HTTP/1.1 407 ${TOKEN_REQUIRED}\r\nProxy-Authenticate: Basic realm="steppe"\r\n\r\n`;

export interface ControlServer {
  /** `http://127.0.0.1:port`. */
  readonly url: string;
  /**
   * Starts handling requests; earlier requests wait until this call. `down` ends the cluster, and is called after the
   * response to `POST /v1/down`. `caller` is the process whose exit ends the cluster (`cluster up -end-with PID`); its
   * requests need no token.
   */
  serve(controls: Controls, down: () => void, caller?: Identity): void;
  close(): void;
}

/** Listens before the cluster exists, so that the agents' configuration can include the address. */
export async function openControls(port = 0): Promise<ControlServer> {
  const serving = Promise.withResolvers<Served>();
  const closing = new AbortController();
  // No request timeout, because a `/v1/ledger/writer` request lasts as long as a chaos run. No keep-alive timeout,
  // because a request sent just as the server closes an idle connection would fail, and operations are not safe to
  // retry.
  const server = createServer({ requestTimeout: 0, keepAliveTimeout: 0 }, (request, response) => {
    const handled = serving.promise.then((served) => handle(served, request, response));
    handled.catch((error: unknown) => {
      if (response.headersSent) response.destroy();
      else reply(response, 400, { error: messageOf(error) });
    });
  });
  server.on("connect", async (request, client, head) => {
    client.on("error", () => client.destroy());
    const served = await serving.promise;
    const { cluster } = served.controls;
    if (!(await isAdmitted(request, served))) client.resume().end(TUNNEL_DENIED);
    else await serveTunnel([request, client, head], (host, port) => cluster.connectToTask(host, port));
  });
  await new Promise<void>((resolve, reject) => server.once("error", reject).listen(port, "127.0.0.1", resolve));
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    serve: (controls, down, caller) =>
      serving.resolve({ controls, down, caller, lock: new ChaosLock(controls.cluster, closing.signal) }),
    close() {
      closing.abort();
      server.close();
      server.closeAllConnections();
    },
  };
}

async function handle(served: Served, request: IncomingMessage, response: ServerResponse): Promise<void> {
  // Rejects pages of other sites, even if their DNS name resolves to this machine.
  const { origin, host = "" } = request.headers;
  if (!LOOPBACK.test(host) || (origin !== undefined && !LOOPBACK.test(origin.replace(/^https?:\/\//, "")))) {
    return reply(response, 403, { error: "the Host and Origin headers must name a loopback address" });
  }
  if (origin !== undefined) response.setHeader("access-control-allow-origin", origin);
  response.setHeader("access-control-allow-headers", "content-type, x-nomad-token");
  if (request.method === "OPTIONS") return reply(response, 200, {});
  const { pathname, searchParams } = new URL(request.url ?? "/", "http://cluster");
  // A browser's EventSource cannot send headers.
  const fromQuery = (pathname === "/v1/events" && searchParams.get("token")) || undefined;
  if (!(await isAdmitted(request, served, fromQuery)))
    return reply(response, 403, { error: `${TOKEN_REQUIRED} as X-Nomad-Token` });
  const route = ROUTES[`${request.method} ${pathname}`];
  if (route === undefined)
    return reply(response, 404, { error: "no such path: GET /v1/openapi.json lists the routes" });
  const body = await route.handle({ ...served, request, response, query: Object.fromEntries(searchParams) });
  if (!response.headersSent) reply(response, 200, body);
}
