// What the client asks of HTTP. These types are published, so they refer to none of Node's.
import type { ByteStream } from "../../gen/operations.ts";

/**
 * What sending a request a second time does. `read`: nothing. `deduplicated`: nothing if Steppe gets it with the same
 * `Idempotency-Key`. `once`: it can take effect again.
 */
export type Effect = "read" | "deduplicated" | "once";

export interface HttpOptions {
  readonly headers?: Readonly<Record<string, string>>;
  /** Includes reading the body. Default: none. */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface HttpRequest extends HttpOptions {
  readonly method: string;
  readonly url: string;
  readonly body: string | Uint8Array | ByteStream | undefined;
  /** Default: `once`. */
  readonly effect?: Effect;
  /** The caller reads the body as it arrives. */
  readonly isStream?: boolean;
  /** How long the agent is expected to stay silent, as in a blocking query. */
  readonly waitMs?: number;
  readonly retryForMs?: number | undefined;
}

export interface HttpResponse {
  readonly status: number;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: ByteStream;
}

/** Resolves once the headers have arrived, whatever the status. */
export type Transport = (request: HttpRequest) => Promise<HttpResponse>;

export interface Agent {
  readonly address: string;
  /** Takes a path as the URL. `onBreak` is called if the response is a stream that breaks. */
  send(request: HttpRequest, onBreak?: () => void): Promise<HttpResponse>;
}
