// A client for the JSON-over-HTTP APIs of Consul and Vault.
import { readFileSync } from "node:fs";
import { request as httpRequest, type IncomingMessage, type RequestOptions } from "node:http";
import { request as httpsRequest } from "node:https";
import { excerpt, parseJson, readBody, replyTo } from "@steppe/runtime/http-reply";
import { checked, type Shape } from "./shape.ts";

export interface ApiPlace {
  /** `http://host:port` or `https://host:port`. */
  readonly address: string;
  /** `ca`, `cert` and `key` are file paths, and are empty if unset. */
  readonly tls: {
    readonly ca: string;
    readonly cert: string;
    readonly key: string;
    readonly serverName: string;
    readonly verify: boolean;
  };
}

export interface ApiCall {
  readonly query?: Readonly<Record<string, string | number | undefined>>;
  readonly headers?: Readonly<Record<string, string | undefined>>;
  readonly body?: object;
  readonly signal?: AbortSignal;
  /** The timeout for the whole response, including its body. Default 10 s. */
  readonly timeoutMs?: number;
}

export interface ApiAnswer<T = unknown> {
  readonly body: T;
  readonly headers: IncomingMessage["headers"];
}

/** A `status` of 0 means that the response was missing or malformed, so a retry may help. */
export class ApiError extends Error {
  readonly status: number;
  readonly headers: IncomingMessage["headers"];

  constructor(status: number, message: string, headers: IncomingMessage["headers"], options?: ErrorOptions) {
    super(message, options);
    this.name = "ApiError";
    this.status = status;
    this.headers = headers;
  }
}

const TIMEOUT_MS = 10_000;
/** The size limit for responses, which is ample for any secret or list of services. */
const BYTES_MAX = 32 * 2 ** 20;

export class JsonApi {
  readonly #address: URL;
  readonly #options: RequestOptions;

  /** Throws if the address is not a URL, or a certificate cannot be read. */
  constructor({ address, tls }: ApiPlace) {
    this.#address = new URL(address);
    const { serverName: servername, verify: rejectUnauthorized, ...files } = tls;
    const read = Object.entries(files).flatMap(([name, path]) => (path === "" ? [] : [[name, readFileSync(path)]]));
    this.#options = {
      ...Object.fromEntries(read),
      ...(this.#address.protocol === "https:" && { rejectUnauthorized, ...(servername !== "" && { servername }) }),
    };
  }

  /** `path` is URL-encoded and begins with `/`. An empty body is undefined. Throws `ApiError`. */
  async call<T>(method: string, path: string, shape: Shape<T>, call: ApiCall = {}): Promise<ApiAnswer<T>> {
    const limit = AbortSignal.timeout(call.timeoutMs ?? TIMEOUT_MS);
    const signal = call.signal === undefined ? limit : AbortSignal.any([limit, call.signal]);
    try {
      const answer = await this.#send(method, path, call, signal);
      const text = (await readBody(answer, BYTES_MAX)).toString();
      const status = answer.statusCode ?? 0;
      if (status >= 400) throw new ApiError(status, excerpt(messageIn(text)) || `status ${status}`, answer.headers);
      // Following a redirect would send the token to an address that nobody configured.
      if (status < 200 || status >= 300) throw new Error(`unexpected status ${status}; redirects are not followed`);
      return { body: checked(shape, parseJson(text)), headers: answer.headers };
    } catch (error) {
      if (error instanceof ApiError) throw error;
      const why = limit.aborted
        ? `timed out after ${(call.timeoutMs ?? TIMEOUT_MS) / 1000} s`
        : (error as Error).message;
      throw new ApiError(0, `${method} ${this.#address.origin}${path}: ${why}`, {}, { cause: error });
    }
  }

  #send(method: string, path: string, call: ApiCall, signal: AbortSignal): Promise<IncomingMessage> {
    const url = new URL(this.#address.pathname.replace(/\/+$/, "") + path, this.#address);
    for (const [name, value] of Object.entries(call.query ?? {})) {
      if (value !== undefined) url.searchParams.append(name, String(value));
    }
    const given = { ...call.headers, ...(call.body !== undefined && { "Content-Type": "application/json" }) };
    const headers = Object.fromEntries(Object.entries(given).filter(([, value]) => value)) as Record<string, string>;
    const send = url.protocol === "https:" ? httpsRequest : httpRequest;
    const request = send(url, { ...this.#options, method, headers, signal });
    return replyTo(request.end(call.body === undefined ? undefined : JSON.stringify(call.body)));
  }
}

/** Extracts the message of an error response. Vault sends a JSON list of errors, and Consul sends plain text. */
function messageIn(text: string): string {
  try {
    const { errors } = parseJson(text) as { readonly errors?: readonly unknown[] };
    return (errors ?? []).map(String).join("; ");
  } catch {
    return text;
  }
}

/** URL-encodes a path from a job. Throws on `.` and `..` segments, which could escape the endpoint's prefix. */
export function urlPath(path: string): string {
  const parts = path.split("/");
  if (parts.some((part) => part === "." || part === "..")) throw new Error(`invalid path ${JSON.stringify(path)}`);
  return parts.map(encodeURIComponent).join("/");
}
