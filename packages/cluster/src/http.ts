// Not by `fetch`: loading that takes longer than a command has.
import { Agent, type IncomingHttpHeaders, type IncomingMessage, request as send } from "node:http";
import { text as textOf } from "node:stream/consumers";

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

/** A server allows one address 100 connections, so idle ones must not use up the user's share. */
const connections = new Agent({ keepAlive: true, maxFreeSockets: 16 });

/** Rejects only when there is no answer. */
export async function request<Body = unknown>(
  method: string,
  url: string,
  body?: unknown,
  { headers = {}, timeoutMs = 30_000, signal }: RequestOptions = {},
): Promise<Answer<Body>> {
  const read = async (response: IncomingMessage): Promise<Answer<Body>> => {
    const { statusCode: status = 0, headers } = response;
    const text = await textOf(response);
    const isJson = headers["content-type"]?.startsWith("application/json") === true && text !== "";
    const body = (isJson ? JSON.parse(text) : text) as Body;
    return { status, body, text, index: Number(headers["x-nomad-index"] ?? 0), headers };
  };
  const options = { method, headers, signal: AbortSignal.timeout(timeoutMs), agent: connections };
  signal?.throwIfAborted();
  return await new Promise((resolve, reject) => {
    const sent = send(url, options, (response) => resolve(read(response)));
    const abort = (): void => void sent.destroy(signal?.reason);
    signal?.addEventListener("abort", abort);
    sent.on("close", () => signal?.removeEventListener("abort", abort));
    sent.on("error", reject);
    sent.end(body === undefined || typeof body === "string" ? body : JSON.stringify(body));
  });
}
