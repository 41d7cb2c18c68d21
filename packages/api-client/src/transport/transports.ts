import type { Agent } from "node:http";
import type { RequestOptions } from "node:https";
import type { ByteStream } from "../../gen/operations.ts";
import { readChunks } from "./http.ts";
import type { HttpRequest, Transport } from "./transport.ts";

/** The errors of requests whose connection was never established. `fetch` does not tell. */
const unsent = new WeakSet<object>();

export function notSent(error: Error): Error {
  unsent.add(error);
  return error;
}

/** The other side closed the connection, as an agent does that has too many. */
export function wasReset(error: unknown): boolean {
  return /^(ECONNRESET|EPIPE)$/.test((error as { code?: string } | undefined)?.code ?? "");
}

export function wasNotSent(error: unknown): boolean {
  return error instanceof Error && unsent.has(error);
}

export function isStreamed(body: HttpRequest["body"]): body is ByteStream {
  return typeof body === "object" && Symbol.asyncIterator in body;
}

export const fetchTransport: Transport = async ({ method, url, headers = {}, body: given, timeoutMs, signal }) => {
  const signals = [signal ?? [], timeoutMs === undefined ? [] : AbortSignal.timeout(timeoutMs)].flat();
  // Browsers stream a request only over HTTP/2.
  const body = (isStreamed(given) ? new Blob((await readChunks(given)) as BlobPart[]) : (given ?? null)) as BodyInit;
  // A browser would take the token along to any origin, and does not show where a redirect leads.
  const isOwn = url.startsWith(`${globalThis.location?.origin}/`);
  const guard: RequestInit = isOwn ? { mode: "same-origin" } : "x-nomad-token" in headers ? { redirect: "error" } : {};
  const response = await fetch(url, { ...guard, method, headers, body, signal: AbortSignal.any(signals) });
  return { status: response.status, headers: Object.fromEntries(response.headers), body: chunksOf(response) };
};

/** Safari cannot iterate over a stream. */
async function* chunksOf({ body }: Response): ByteStream {
  if (body === null) return;
  const reader = body.getReader();
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value;
  } finally {
    await reader.cancel().catch(() => undefined);
  }
}

/** Idle connections count towards an agent's limit, so it keeps few, and not for long. */
export function newAgent(protocol: string): Agent {
  const { Agent } = process.getBuiltinModule(protocol === "https:" ? "node:https" : "node:http");
  return new Agent({ keepAlive: true, maxFreeSockets: 32, timeout: 5_000 });
}

/** By protocol. Not Node's global agents, which `NODE_USE_ENV_PROXY` sends to a proxy even for loopback. */
const sharedAgents: { "http:"?: Agent; "https:"?: Agent } = {};

/**
 * Unlike Node's `fetch`, it loads quickly and supports Unix sockets and client certificates. If `defaults` name the
 * server, a request's URL is sent as it is. Node's modules are loaded on use, so that browsers can import this file.
 */
export function nodeTransport(defaults: RequestOptions = {}): Transport {
  return ({ method, url, headers, body, timeoutMs, signal }) =>
    new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const protocol = defaults.protocol === "https:" ? "https:" : "http:";
      const isSecure = protocol === "https:";
      sharedAgents[protocol] ??= newAgent(protocol);
      const { request } = process.getBuiltinModule(isSecure ? "node:https" : "node:http");
      const timeout = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
      // Node would send the body of a DELETE without saying that there is one.
      const length = body === undefined || isStreamed(body) ? {} : { "content-length": Buffer.byteLength(body) };
      const options = {
        agent: sharedAgents[protocol],
        ...defaults,
        method,
        headers: { ...length, ...headers },
        signal: timeout,
      };
      const sent = defaults.host || defaults.socketPath ? request({ ...options, path: url }) : request(url, options);
      const fail = (error: unknown): void => reject(isConnected || !(error instanceof Error) ? error : notSent(error));
      const abort = (): void => {
        sent.destroy(signal?.reason);
        // A request that waits for a tunnel reports nothing until it has one.
        fail(signal?.reason);
      };
      let isConnected = false;
      signal?.addEventListener("abort", abort);
      sent.on("socket", (socket) => {
        isConnected = !socket.connecting && !socket.destroyed;
        if (!isConnected) socket.once(isSecure ? "secureConnect" : "connect", () => (isConnected = true));
      });
      sent.on("close", () => signal?.removeEventListener("abort", abort));
      sent.on("response", (it) => resolve({ status: it.statusCode ?? 0, headers: it.headers, body: it }));
      sent.on("error", fail);
      if (!isStreamed(body)) return void sent.end(body);
      process
        .getBuiltinModule("node:stream")
        .Readable.from(body)
        .on("error", (error) => sent.destroy(error))
        .pipe(sent);
    });
}
