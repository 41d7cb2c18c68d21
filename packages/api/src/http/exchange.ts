// An HTTP request and its reply as bindings see them: plain values, which know nothing of fastify or of sockets.

import type { IncomingHttpHeaders } from "node:http";
import type { Call, CallerAccess, Clock, Logger } from "@steppe/model";
import type { Member } from "@steppe/proto";
import type { Params } from "./params.ts";
import type { Payload } from "./payload.ts";

/** The agent that received a request. */
export interface HttpAgent {
  readonly region: string;
  /** Regions with at least one server alive, in any order. */
  regions(): readonly string[];
  /** Servers of all regions, those that failed or left included. */
  members(): readonly Member[];
  /** What the bearer of a token may do, empty for none. Absent where access control is off. */
  readonly access?: ((token: string, call: Call, isWrite?: boolean) => Promise<CallerAccess>) | undefined;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface HttpRequest {
  readonly deps: HttpAgent;
  /** What stands in the path for the route's placeholder; empty where it has none. It may hold slashes. */
  readonly id: string;
  /** The query parameters. */
  readonly params: Params;
  readonly headers: IncomingHttpHeaders;
  /** Aborts when the client has gone. */
  readonly signal: AbortSignal;
  /** Every value of a query parameter that may be repeated. */
  all(name: string): string[];
  /** Read on demand, and only once: a route that takes no body ignores it, as in Nomad. */
  body(): Promise<Buffer>;
  /** Tells writes apart by path, parameters and the body, if that was read; not by the region they are sent through. */
  fingerprint(): string;
  /** Whether the caller is a task or another container, for which 127.0.0.1 is not the Docker engine's host. */
  hasOwnLoopback(): boolean;
  /** The request may wait long: it is ended when the agent shuts down. */
  mayBlock(): void;
}

export interface HttpReply {
  /** Default 200. */
  readonly status?: number;
  /** Default JSON, which `?pretty` indents in a 200 that is no stream. */
  readonly type?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * Other requests are served between the pieces of an iterable. An async one is a stream: a failure before its first
   * piece is answered with a status, and a later one cuts the connection.
   */
  readonly body: string | Payload | JsonList | Iterable<string> | AsyncIterable<string | Uint8Array>;
}

/** Replies with the same `rows` object share its text, and a long one is sent in pieces. */
export interface JsonList<Row = unknown> {
  readonly rows: readonly Row[];
  /** Writes some of the rows as a JSON array. */
  toJson(some: readonly Row[]): string;
}

export function textReply(status: number, body: string): HttpReply {
  return { status, type: "text/plain; charset=utf-8", body };
}
