import { type IncomingMessage, request as plainRequest } from "node:http";
import { Readable } from "node:stream";
import type { Connection } from "./connection.ts";

export type Query = Readonly<Record<string, string | number | boolean | undefined>>;

const MISSING_REGIONS = "steppe-missing-regions";

/** A command makes many requests, and is to name missing regions once. */
let reportedMissing: string | undefined;

/** The agent said no, in its own words. */
export class ApiError extends Error {
  readonly status: number;

  constructor(status: number, text: string) {
    super(text || `the agent answered with status ${status}`);
    this.name = "ApiError";
    this.status = status;
  }
}

/** The HTTP API of an agent, in one region and namespace. */
export class Api {
  readonly connection: Connection;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  /** The same agent, asked for another region or namespace. */
  with(other: Partial<Pick<Connection, "region" | "namespace">>): Api {
    return new Api({ ...this.connection, ...other });
  }

  async get<T>(path: string, query: Query = {}): Promise<T> {
    return (await this.#json("GET", path, query)).value as T;
  }

  async put<T>(path: string, body: unknown = {}, query: Query = {}): Promise<T> {
    return (await this.#json("PUT", path, query, JSON.stringify(body))).value as T;
  }

  /** A list. With `-region '*'` its rows are those of all regions, each with its own. */
  async list<T extends object>(
    path: string,
    query: Query = {},
  ): Promise<readonly (T & { readonly Region?: string })[]> {
    return await this.get<T[]>(path, query);
  }

  /** A list, and the regions that are missing from it, if any. */
  async partialList<T>(path: string, query: Query): Promise<{ rows: readonly T[]; missing: string | undefined }> {
    const { value, headers } = await this.#json("GET", path, query);
    return { rows: value as T[], missing: headers[MISSING_REGIONS]?.toString() };
  }

  /** Like `put`, with a body as it is read. */
  async upload<T>(path: string, body: Readable): Promise<T> {
    return (await this.#json("PUT", path, {}, body)).value as T;
  }

  async delete<T>(path: string, query: Query = {}): Promise<T> {
    return (await this.#json("DELETE", path, query)).value as T;
  }

  /** What is there now, and again each time that it may have changed. */
  async *watch<T>(path: string, query: Query = {}): AsyncGenerator<T, never> {
    let index = 0;
    for (;;) {
      const { value, headers } = await this.#json("GET", path, { ...query, ...(index > 0 && { index, wait: "5m" }) });
      index = Number(headers["x-nomad-index"]);
      yield value as T;
    }
  }

  /** An answer as it comes: output of tasks, log lines, files. */
  async stream(path: string, query: Query = {}, signal?: AbortSignal): Promise<IncomingMessage> {
    return await this.#request("GET", path, query, undefined, signal);
  }

  async #json(method: string, path: string, query: Query, body?: string | Readable) {
    const response = await this.#request(method, path, query, body);
    const text = await textOf(response);
    return { value: text === "" ? undefined : JSON.parse(text), headers: response.headers };
  }

  /** The path with its parameters. */
  target(path: string, query: Query = {}): string {
    const { region, namespace } = this.connection;
    const given = Object.entries({ region, namespace, ...query }).filter(
      ([, value]) => value !== undefined && value !== "",
    );
    const parameters = new URLSearchParams(given.map(([name, value]) => [name, String(value)]));
    return `${path}?${parameters}`;
  }

  async #request(method: string, path: string, query: Query, body?: string | Readable, signal?: AbortSignal) {
    const { options, isSecure, address, token } = this.connection;
    const open = isSecure ? (await import("node:https")).request : plainRequest;
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const headers = { ...(token !== "" && { "X-Nomad-Token": token }) };
      const target = this.target(path, query);
      const fail = (cause: Error) =>
        reject(new Error(`cannot reach the agent at ${address}: ${cause.message}`, { cause }));
      const sent = open({ ...options, method, path: target, headers, ...(signal && { signal }) }, resolve).on(
        "error",
        fail,
      );
      if (body instanceof Readable) body.on("error", reject).pipe(sent);
      else sent.end(body);
    });
    const status = response.statusCode ?? 0;
    if (status >= 400) throw new ApiError(status, (await textOf(response)).trim());
    const missing = response.headers[MISSING_REGIONS]?.toString();
    if (missing !== undefined && missing !== reportedMissing) {
      process.stderr.write(`No answer of region ${missing}\n`);
      reportedMissing = missing;
    }
    return response;
  }
}

async function textOf(response: IncomingMessage): Promise<string> {
  let text = "";
  for await (const piece of response.setEncoding("utf8")) text += piece;
  return text;
}
