import type { IncomingHttpHeaders } from "node:http";
import type { RequestOptions } from "node:https";
import type { Readable } from "node:stream";

export interface HttpOptions {
  readonly headers?: Readonly<Record<string, string>>;
  /** Includes reading the body. Default: none. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface HttpRequest extends HttpOptions {
  readonly method: string;
  readonly url: string;
  readonly body: string | undefined;
  /** A body that is streamed. Only `nodeTransport` sends it. */
  readonly upload?: Readable | undefined;
}

export interface HttpResponse {
  readonly status: number;
  /** Names are in lower case. */
  readonly headers: IncomingHttpHeaders;
  readonly body: AsyncIterable<Uint8Array<ArrayBuffer>>;
}

/** Resolves once the headers have arrived, whatever the status. */
export type Transport = (request: HttpRequest) => Promise<HttpResponse>;

export const fetchTransport: Transport = async ({ method, url, headers = {}, body = null, timeoutMs, signal }) => {
  const signals = [signal ?? [], timeoutMs === undefined ? [] : AbortSignal.timeout(timeoutMs)].flat();
  const response = await fetch(url, { method, headers, body, signal: AbortSignal.any(signals) });
  return { status: response.status, headers: Object.fromEntries(response.headers), body: chunksOf(response) };
};

/** Safari cannot iterate over a stream. */
async function* chunksOf({ body }: Response): HttpResponse["body"] {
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
  return ({ method, url, headers, body, upload, timeoutMs, signal }) =>
    new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const { request } = process.getBuiltinModule(defaults.protocol === "https:" ? "node:https" : "node:http");
      const timeout = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs);
      // Node would send the body of a DELETE without saying that there is one.
      const length = body === undefined || upload !== undefined ? {} : { "content-length": Buffer.byteLength(body) };
      const options = { ...defaults, method, headers: { ...length, ...headers }, signal: timeout };
      const sent = url.startsWith("/") ? request({ ...options, path: url }) : request(url, options);
      const abort = (): void => void sent.destroy(signal?.reason);
      signal?.addEventListener("abort", abort);
      sent.on("close", () => signal?.removeEventListener("abort", abort));
      sent.on("response", (it) => resolve({ status: it.statusCode ?? 0, headers: it.headers, body: it }));
      sent.on("error", reject);
      if (upload === undefined) sent.end(body);
      else upload.on("error", reject).pipe(sent);
    });
}
