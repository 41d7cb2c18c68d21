// The Docker Engine API, as far as the driver needs it: JSON over HTTP, on the engine's socket.
//
// `dockerode` 5.0 bundles to 1.1 MB with its SSH and BuildKit clients, and took about 100 ms of CPU time to load, which
// each node agent would pay.
import { readFileSync } from "node:fs";
import { type ClientRequest, request as httpRequest, type IncomingMessage, type RequestOptions } from "node:http";
import { request as httpsRequest } from "node:https";
import type { Duplex, Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { messageOf } from "@steppe/model/text";
import { excerpt, parseJson, readBody, replyTo } from "@steppe/runtime/http-reply";
import { checked } from "../../shape.ts";
import { replyShape } from "./reply-shapes.ts";

/** `status` 0: the engine cannot be reached, or its reply is unusable. */
export class EngineError extends Error {
  readonly status: number;

  constructor(status: number, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = "EngineError";
    this.status = status;
  }
}

export interface EngineCall {
  readonly query?: Readonly<Record<string, string | number | boolean>>;
  readonly body?: object;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
  /** The timeout for the whole response. Default: `CALL_TIMEOUT_MS`. */
  readonly timeoutMs?: number;
}

/** Most calls take milliseconds. The slowest is creating a container on a busy disk. */
const CALL_TIMEOUT_MS = 60_000;
/** An image archive may have many gigabytes. */
const UPLOAD_TIMEOUT_MS = 30 * 60_000;
/** The largest reply lists a node's containers, at a few kB each. */
const REPLY_BYTES_MAX = 16 * 2 ** 20;
/** The engine's reply to starting a running container, or stopping a stopped one. */
const NOT_MODIFIED = 304;
/** The driver targets API version 1.44. If the engine does not support it, the nearest supported version is used. */
const API_MINOR_VERSION = 44;

export class Engine {
  readonly endpoint: string;
  readonly #options: RequestOptions;
  readonly #isTls: boolean;
  /** The negotiated path prefix, such as `/v1.44`. Reset after a failure, as the engine may have been replaced. */
  #prefix: string | undefined;

  /** Throws if the endpoint is invalid or a certificate cannot be read. */
  constructor(endpoint: string, tls: { readonly cert?: string; readonly key?: string; readonly ca?: string }) {
    this.endpoint = endpoint;
    const files = Object.entries(tls).map(([name, path]) => [name, readFileSync(path)] as const);
    const socket = /^unix:\/\/(\/.+)$/.exec(endpoint)?.[1];
    if (socket !== undefined) {
      this.#isTls = false;
      this.#options = { socketPath: socket };
      return;
    }
    const url = URL.canParse(endpoint) ? new URL(endpoint) : undefined;
    if (url === undefined || !["tcp:", "http:", "https:"].includes(url.protocol) || url.port === "") {
      throw new Error(`Docker endpoint must be unix:///path or tcp://host:port, not "${endpoint}"`);
    }
    this.#isTls = url.protocol === "https:" || files.length > 0;
    this.#options = { host: url.hostname, port: Number(url.port), ...Object.fromEntries(files) };
  }

  /** Whether the engine is reached by a Unix socket, and so is taken to run on this machine. */
  get isLocal(): boolean {
    return this.#options.socketPath !== undefined;
  }

  /** Throws `EngineError` unless the engine answers. */
  async ping(): Promise<void> {
    await textOf(await this.stream("GET", "/_ping", { signal: AbortSignal.timeout(CALL_TIMEOUT_MS) }), this.endpoint);
  }

  async get<T>(path: string, call: EngineCall = {}): Promise<T> {
    return (await this.#json("GET", path, call)) as T;
  }

  async post<T>(path: string, call: EngineCall = {}): Promise<T> {
    return (await this.#json("POST", path, call)) as T;
  }

  async delete(path: string, call: EngineCall = {}): Promise<void> {
    await this.#json("DELETE", path, call);
  }

  /** Uploads a tar archive and resolves with the response body. */
  async upload(path: string, content: Readable): Promise<string> {
    const headers = { "Content-Type": "application/x-tar" };
    const request = await this.#request("POST", path, { headers }, AbortSignal.timeout(UPLOAD_TIMEOUT_MS));
    const [response] = await Promise.all([responseTo(request, undefined, this.endpoint), pipeline(content, request)]);
    return textOf(response, this.endpoint);
  }

  /** Resolves with a streaming response. It has no timeout: cancel it with `call.signal`. */
  async stream(method: string, path: string, call: EngineCall = {}): Promise<IncomingMessage> {
    const request = await this.#request(method, path, call, call.signal);
    return responseTo(request, call.body ?? null, this.endpoint);
  }

  /** Upgrades the connection to a raw stream for the input and output of a container or command. */
  async attach(path: string, body: object): Promise<Duplex> {
    const headers = { Connection: "Upgrade", Upgrade: "tcp" };
    const request = await this.#request("POST", path, { body, headers }, undefined);
    // The timeout covers only connecting. Passed as the request's signal, it would also cut off a long command.
    const limit = AbortSignal.timeout(CALL_TIMEOUT_MS);
    const giveUp = (): void => void request.destroy(limit.reason);
    limit.addEventListener("abort", giveUp);
    return new Promise<Duplex>((resolve, reject) => {
      request.once("upgrade", (_, socket, head) => {
        // Node has removed its error listener, so a reset before the caller reads would crash the agent.
        socket.on("error", () => undefined);
        if (head.length > 0) socket.unshift(head);
        resolve(socket);
      });
      responseTo(request, body, this.endpoint).then((response) => {
        response.destroy();
        reject(new EngineError(0, "the Docker engine did not upgrade the connection to a stream"));
      }, reject);
    }).finally(() => limit.removeEventListener("abort", giveUp));
  }

  async #json(method: string, path: string, call: EngineCall): Promise<unknown> {
    const limit = AbortSignal.timeout(call.timeoutMs ?? CALL_TIMEOUT_MS);
    const signal = call.signal === undefined ? limit : AbortSignal.any([limit, call.signal]);
    const response = await responseTo(
      await this.#request(method, path, call, signal),
      call.body ?? null,
      this.endpoint,
    );
    const text = await textOf(response, this.endpoint);
    try {
      return checked(replyShape(method, path), parseJson(text));
    } catch (error) {
      throw new EngineError(0, `Docker at ${this.endpoint}, ${method} ${excerpt(path)}: ${(error as Error).message}`);
    }
  }

  /** Without a version, calls get the engine's newest API, whose replies change from release to release. */
  async #negotiate(signal: AbortSignal | undefined): Promise<string> {
    const call = signal === undefined ? {} : { signal };
    const range = (await this.#json("GET", "/version", call)) as { ApiVersion?: string; MinAPIVersion?: string };
    const [oldest = 0, newest] = [range.MinAPIVersion, range.ApiVersion].map((it) => /^1\.(\d+)$/.exec(it ?? "")?.[1]);
    return newest === undefined ? "" : `/v1.${Math.max(Number(oldest), Math.min(Number(newest), API_MINOR_VERSION))}`;
  }

  async #request(method: string, route: string, call: EngineCall, signal?: AbortSignal): Promise<ClientRequest> {
    if (route !== "/version") this.#prefix ??= await this.#negotiate(signal);
    const path = route === "/version" ? route : `${this.#prefix}${route}`;
    const query = Object.entries(call.query ?? {}).map(([name, value]) => [name, String(value)]);
    const options: RequestOptions = {
      ...this.#options,
      method,
      path: query.length === 0 ? path : `${path}?${new URLSearchParams(query)}`,
      headers: {
        // Set only for a Unix socket: over TLS, Node verifies the server's certificate against this header.
        ...(this.isLocal && { Host: "docker" }),
        ...(call.body !== undefined && { "Content-Type": "application/json" }),
        ...call.headers,
      },
      agent: false,
      ...(signal !== undefined && { signal }),
    };
    const forget = () => {
      this.#prefix = undefined;
    };
    return (this.#isTls ? httpsRequest(options) : httpRequest(options))
      .once("error", (error) => error.name === "AbortError" || forget())
      .prependOnceListener("response", ({ statusCode }) => statusCode === 400 && forget());
  }
}

/**
 * Sends the request and resolves when the response headers arrive. `body` is null if there is none, and undefined if
 * the caller writes it. Throws `EngineError` for a failed connection or an error status.
 */
async function responseTo(
  request: ClientRequest,
  body: object | null | undefined,
  endpoint: string,
): Promise<IncomingMessage> {
  if (body !== undefined) request.end(body === null ? undefined : JSON.stringify(body));
  const response = await replyTo(request).catch((error: unknown) => {
    throw unreachable(endpoint, error);
  });
  const status = response.statusCode ?? 0;
  if ((status >= 200 && status < 300) || status === NOT_MODIFIED) return response;
  const text = await textOf(response, endpoint);
  if (status < 400) throw unreachable(endpoint, `unexpected status ${status}; redirects are not followed`);
  throw new EngineError(status, excerpt(messageIn(text)) || `status ${status}`);
}

async function textOf(response: IncomingMessage, endpoint: string): Promise<string> {
  try {
    return (await readBody(response, REPLY_BYTES_MAX)).toString();
  } catch (error) {
    throw unreachable(endpoint, error);
  }
}

function unreachable(endpoint: string, error: unknown): EngineError {
  const why = messageOf(error);
  return new EngineError(0, `Failed to connect to docker daemon at ${endpoint}: ${why}`, { cause: error });
}

function messageIn(text: string): string {
  try {
    return String((parseJson(text) as { message?: unknown }).message ?? text);
  } catch {
    return text;
  }
}
