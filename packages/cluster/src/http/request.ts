// The `request` function of `steppe/testing`.
import type { IncomingHttpHeaders } from "node:http";
import { nodeTransport, rawRequest } from "@steppe/api-client";
import type { BodyAt } from "./body-at.ts";

/** An HTTP response. */
export interface HttpResponse<Body> {
  readonly status: number;
  /** The parsed body, if it is JSON. */
  readonly body: Body;
  /** The raw body. */
  readonly text: string;
  /** The value of the `X-Nomad-Index` header. */
  readonly index: number;
  readonly headers: IncomingHttpHeaders;
}

/** Options of `request`. */
export interface RequestOptions {
  readonly headers?: Readonly<Record<string, string>>;
  /** Default: 30 s. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Sends an HTTP request. Resolves for any status code, and rejects only if there is no response. For a route of the API,
 * `body` has the type of a successful response.
 */
export function request<Method extends string, Url extends string, Body = BodyAt<Method, Url>>(
  method: Method,
  url: Url,
  body?: unknown,
  options?: RequestOptions,
): Promise<HttpResponse<Body>>;
/** With a type of your own for the body. */
export function request<Body = unknown>(
  method: string,
  url: string,
  body?: unknown,
  options?: RequestOptions,
): Promise<HttpResponse<Body>>;
export function request<Body>(
  method: string,
  url: string,
  body?: unknown,
  options?: RequestOptions,
): Promise<HttpResponse<Body>> {
  return rawRequest(nodeTransport(), method, url, body, options);
}
