import type { RequestOptions } from "node:https";
import type { ByteStream } from "../../gen/operations.ts";
import { readChunks } from "./http.ts";
import type { HttpRequest, Transport } from "./transport.ts";

/** The errors of requests whose connection was never established. `fetch` does not tell. */
const unsent = new WeakSet<object>();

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
  const response = await fetch(url, { method, headers, body, signal: AbortSignal.any(signals) });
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

/**
 * Unlike Node's `fetch`, it loads quickly and supports Unix sockets and client certificates. If `defaults` name the
 * server, a request's URL is only a path. Node's modules are loaded on use, so that browsers can import this file.
 */
export function nodeTransport(defaults: RequestOptions = {}): Transport {
  return ({ method, url, headers, body, timeoutMs, signal }) =>
    new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const isSecure = defaults.protocol === "https:";
      const { request } = process.getBuiltinModule(isSecure ? "node:https" : "node:http");
      const timeout = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
      // Node would send the body of a DELETE without saying that there is one.
      const length = body === undefined || isStreamed(body) ? {} : { "content-length": Buffer.byteLength(body) };
      const options = { ...defaults, method, headers: { ...length, ...headers }, signal: timeout };
      const sent = url.startsWith("/") ? request({ ...options, path: url }) : request(url, options);
      const abort = (): void => void sent.destroy(signal?.reason);
      let isConnected = false;
      signal?.addEventListener("abort", abort);
      sent.on("socket", (socket) => {
        isConnected = !socket.connecting && !socket.destroyed;
        if (!isConnected) socket.once(isSecure ? "secureConnect" : "connect", () => (isConnected = true));
      });
      sent.on("close", () => signal?.removeEventListener("abort", abort));
      sent.on("response", (it) => resolve({ status: it.statusCode ?? 0, headers: it.headers, body: it }));
      sent.on("error", (error) => {
        if (!isConnected && error instanceof Error) unsent.add(error);
        reject(error);
      });
      if (!isStreamed(body)) return void sent.end(body);
      process
        .getBuiltinModule("node:stream")
        .Readable.from(body)
        .on("error", (error) => sent.destroy(error))
        .pipe(sent);
    });
}
