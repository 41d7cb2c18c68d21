// The raw request of `steppe/testing`. Its types are declared here, because the published ones must stand alone.
import type { IncomingHttpHeaders } from "node:http";
import { rawRequest } from "@steppe/api-client";
import { transport } from "./api.ts";

export interface Answer<Body> {
  readonly status: number;
  /** Parsed, when it is JSON. */
  readonly body: Body;
  readonly text: string;
  /** `X-Nomad-Index`. */
  readonly index: number;
  readonly headers: IncomingHttpHeaders;
}

export interface RequestOptions {
  readonly headers?: Readonly<Record<string, string>>;
  /** Default 30 s. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal | undefined;
}

/** Rejects only when there is no answer. */
export function request<Body = unknown>(
  method: string,
  url: string,
  body?: unknown,
  options?: RequestOptions,
): Promise<Answer<Body>> {
  return rawRequest(transport, method, url, body, options);
}
