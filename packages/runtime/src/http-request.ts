// HTTP requests to URLs from jobs and auth methods. As in Go's client, redirects are followed, credentials in the URL
// are sent, and no port is blocked. Node's `fetch` rejects URLs with credentials, and blocks some ports.
//
// `undici` 8.14 bundles to 1.1 MB, and took about 100 ms of CPU time to load. It would replace some 50 lines here and
// in the node agent's `json-api.ts`; the rest limits and checks replies.
import { Agent as HttpAgent, request as httpRequest, type IncomingMessage } from "node:http";
import { Agent as HttpsAgent, request as httpsRequest } from "node:https";
import type { ConnectionOptions } from "node:tls";
import { replyTo } from "./http-reply.ts";

export interface OutsideRequest {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string | string[] | undefined>>;
  readonly body?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly tls?: Pick<ConnectionOptions, "secureContext" | "rejectUnauthorized" | "servername">;
  /** `HTTP_PROXY`, `HTTPS_PROXY` and `NO_PROXY` are taken from here. Default: no proxy. */
  readonly environment?: NodeJS.ProcessEnv;
}

const REDIRECTS = [301, 302, 303, 307, 308];
const REDIRECTS_MAX = 10;
/** Headers that are dropped on a redirect to another origin. */
const PRIVATE_HEADER = /^(authorization|cookie|host)$/i;

/** Resolves once the headers of the last reply have arrived. */
export async function requestOutside(address: string, first: OutsideRequest): Promise<IncomingMessage> {
  let [url, request] = [new URL(address), first];
  for (let redirects = 0; redirects < REDIRECTS_MAX; redirects++) {
    const reply = await send(url, request);
    const { statusCode = 0, headers } = reply;
    if (!REDIRECTS.includes(statusCode) || headers.location === undefined) return reply;
    reply.destroy();
    const next = new URL(headers.location, url);
    if (request.tls?.secureContext !== undefined && url.protocol === "https:" && next.protocol !== "https:") {
      throw new Error(`refused a redirect from HTTPS to ${next.origin}`);
    }
    if (statusCode < 307 && request.method !== "HEAD") request = { ...request, method: "GET", body: undefined };
    if (next.origin === url.origin) [next.username, next.password] = [url.username, url.password];
    else {
      const kept = Object.entries(request.headers ?? {}).filter(([name]) => !PRIVATE_HEADER.test(name));
      const { servername: _, ...tls } = request.tls ?? {};
      request = { ...request, headers: Object.fromEntries(kept), tls };
    }
    url = next;
  }
  throw new Error(`stopped after ${REDIRECTS_MAX} redirects`);
}

function send(url: URL, { method, headers, body, signal, tls, environment }: OutsideRequest): Promise<IncomingMessage> {
  const isLoopback = /^(localhost|127\.[\d.]+|\[::1\])$/.test(url.hostname);
  const proxy = environment === undefined || isLoopback ? {} : { proxyEnv: environment };
  const options = { method, headers: { "user-agent": "Steppe", ...headers }, signal };
  const request =
    url.protocol === "https:"
      ? httpsRequest(url, { ...options, ...tls, agent: new HttpsAgent({ ...proxy, ...tls }) })
      : httpRequest(url, { ...options, agent: new HttpAgent(proxy) });
  return replyTo(request.end(body));
}
