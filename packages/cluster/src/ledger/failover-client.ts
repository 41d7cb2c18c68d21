import { randomUUID } from "node:crypto";
import { tokenHeader } from "@steppe/api-client";
import type { Outcome } from "@steppe/checkers";
import { type HttpResponse, request } from "../http/request.ts";

/** One request, including all its attempts. Times are from `performance.now()`. */
export interface Sent<Body = unknown> {
  readonly start: number;
  readonly end: number;
  /** `ok` if it got a final response, as decided by `isFinal`. */
  readonly outcome: Outcome;
  /** The final response. */
  readonly answer?: HttpResponse<Body>;
  /** The server that sent the final response. */
  readonly server?: string;
}

/** An attempt that got no final response. */
export interface FailedAttempt {
  readonly server: string | undefined;
  /** From `performance.now()`. */
  readonly time: number;
  /** Undefined if there was no response. */
  readonly status: number | undefined;
  /** The response's body, or the error message. */
  readonly text: string;
}

/** Options of `FailoverClient`. */
export interface FailoverOptions {
  /** The servers' HTTP addresses. A function is called before each attempt. */
  readonly servers: readonly string[] | (() => readonly string[]);
  /** The index of the server to try first. Default: 0. */
  readonly first?: number;
  /**
   * Where later requests start: at the server that responded `last` (the default), always at the `first`, or at the
   * `next` in turn.
   */
  readonly startAt?: "last" | "first" | "next";
  /** Sent as `X-Nomad-Token`. */
  readonly token?: string | undefined;
  /** The timeout of one attempt. Default: 2 s. */
  readonly timeoutMs?: number;
  /**
   * How long to keep retrying; 0 disables retries. Default: 60 s, well within the time that servers remember an
   * `Idempotency-Key`.
   */
  readonly retryForMs?: number;
  /** Whether a response ends the request. Default: any 2xx. */
  readonly isFinal?: (response: HttpResponse<unknown>, method: string) => boolean;
}

const ROUND_PAUSE_MS = 20;
const NOT_CONNECTED = ["ECONNREFUSED", "EHOSTUNREACH", "ENETUNREACH"];

/** An HTTP client that retries a request on one server after another, always with the same `Idempotency-Key`. */
export class FailoverClient {
  readonly failedAttempts: FailedAttempt[] = [];
  readonly #options: FailoverOptions;
  readonly #signal: AbortSignal | undefined;
  #position: number;

  constructor(options: FailoverOptions, signal?: AbortSignal) {
    this.#options = options;
    this.#signal = signal;
    this.#position = options.first ?? 0;
  }

  /** Sends a request, and retries it until it gets a final response or `retryForMs` has passed. Never rejects. */
  async send<Body = unknown>(method: string, path: string, body?: unknown): Promise<Sent<Body>> {
    const { servers, token, startAt = "last", timeoutMs = 2_000, retryForMs = 60_000 } = this.#options;
    const isFinal = this.#options.isFinal ?? (({ status }) => status < 300);
    const headers = { ...tokenHeader(token), ...(method !== "GET" && { "Idempotency-Key": randomUUID() }) };
    const options = { headers, timeoutMs, signal: this.#signal };
    const first = startAt === "next" ? this.#position++ : this.#position;
    const start = performance.now();
    let outcome: Outcome = "failed";
    for (let attempt = 0; !this.#signal?.aborted; attempt++) {
      const all = typeof servers === "function" ? servers() : servers;
      const server = all[(first + attempt) % all.length];
      try {
        if (server === undefined) throw new Error("no server is running");
        const response = await request<Body>(method, `${server}${path}`, body, options);
        if (isFinal(response, method)) {
          if (startAt === "last") this.#position = first + attempt;
          return { start, end: performance.now(), outcome: "ok", answer: response, server };
        }
        if (!hadNoEffect(response)) outcome = "unknown";
        this.#recordFailure(server, response.status, response.text.trim());
      } catch (error) {
        const { code = "", name, message } = error as NodeJS.ErrnoException;
        if (server !== undefined && !NOT_CONNECTED.includes(code)) outcome = "unknown";
        const text = name === "AbortError" ? `no response in ${timeoutMs / 1000} s` : message;
        this.#recordFailure(server, undefined, text);
      }
      if (performance.now() - start >= retryForMs) break;
      if (attempt + 1 >= all.length) await new Promise((resolve) => setTimeout(resolve, ROUND_PAUSE_MS));
    }
    return { start, end: performance.now(), outcome };
  }

  #recordFailure(server: string | undefined, status: number | undefined, text: string): void {
    if (!this.#signal?.aborted) this.failedAttempts.push({ server, time: performance.now(), status, text });
  }
}

function hadNoEffect({ status, text, headers }: HttpResponse<unknown>): boolean {
  if (headers["steppe-outcome"] === "unknown") return false;
  return status < 500 || status === 503 || /No cluster leader|No path to region/.test(text);
}
