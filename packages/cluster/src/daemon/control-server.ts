// The control API's HTTP server, on loopback. The routes are in `control-routes.ts`.
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { messageOf } from "@steppe/model/text";
import { isFromOwner, NOT_THE_OWNER, ownerOf } from "@steppe/runtime/owner";
import type { Identity } from "../host/identity.ts";
import { serveTunnel } from "../http/tunnel.ts";
import { ChaosLock } from "./chaos-lock.ts";
import { ROUTES, reply, type Served } from "./control-routes.ts";
import { isAdmitted, TOKEN_REQUIRED } from "./control-token.ts";
import type { Controls } from "./controls.ts";

const LOOPBACK = /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/;
const NOT_OWN_PAGE = "only the cluster's own web UI may call the control API from a browser";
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
    if (!(await isFromOwner(request.socket, ownerOf(cluster.folder))))
      client.resume().end(`HTTP/1.1 403 ${NOT_THE_OWNER}\r\n\r\n`);
    else if (!(await isAdmitted(request, served))) client.resume().end(TUNNEL_DENIED);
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
  const { cluster } = served.controls;
  if (!(await isFromOwner(request.socket, ownerOf(cluster.folder))))
    return reply(response, 403, { error: NOT_THE_OWNER });
  const { origin, host = "" } = request.headers;
  // Rejects a site whose DNS name resolves to this machine.
  if (!LOOPBACK.test(host)) return reply(response, 403, { error: "the Host header must name a loopback address" });
  if (isOfForeignPage(request, served)) return reply(response, 403, { error: NOT_OWN_PAGE });
  if (origin !== undefined) response.setHeader("access-control-allow-origin", origin);
  response.setHeader("access-control-allow-headers", "content-type, x-nomad-token");
  if (request.method === "OPTIONS") return reply(response, 200, {});
  const { pathname, searchParams } = new URL(request.url ?? "/", "http://cluster");
  if (!(await isAdmitted(request, served)))
    return reply(response, 403, { error: `${TOKEN_REQUIRED} as X-Nomad-Token` });
  const route = ROUTES[`${request.method} ${pathname}`];
  if (route === undefined)
    return reply(response, 404, { error: "no such path: GET /v1/openapi.json lists the routes" });
  const body = await route.handle({ ...served, request, response, query: Object.fromEntries(searchParams) });
  if (!response.headersSent) reply(response, 200, body);
}

/** Another port of loopback is foreign too: any user or task can serve a page there. */
function isOfForeignPage(
  { headers: { origin, "sec-fetch-site": site } }: IncomingMessage,
  { controls }: Served,
): boolean {
  // A browser names no origin when it loads an image or follows a link.
  if (origin === undefined) return site !== undefined && site !== "none";
  const port = LOOPBACK.exec(origin.replace(/^https?:\/\//, ""))?.[2];
  return port === undefined || !controls.cluster.processes.some(({ http }) => http.endsWith(port));
}
