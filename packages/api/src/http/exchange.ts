// An HTTP request and its reply as bindings (the mappings from API methods to HTTP routes) see them: plain values,
// which know nothing of fastify or of sockets.

import type { IncomingHttpHeaders } from "node:http";
import type { Call, CallerAccess, Clock, Logger } from "@steppe/model";
import type { Member } from "@steppe/proto";
import type { Params } from "./params.ts";
import type { Payload } from "./payload.ts";

/** About how many characters of a long reply are serialized at a time. */
export const CHUNK_LENGTH = 256 * 1024;

/** The agent that received a request. */
export interface HttpAgent {
  readonly region: string;
  /** Whether this agent passes every call on to a server, as one that is only a node agent does. */
  readonly isProxy?: boolean;
  /** Regions with at least one server alive, in any order. */
  regions(): readonly string[];
  /** Servers of all regions, those that failed or left included. */
  members(): readonly Member[];
  /** Whether access control is on, as far as this agent knows now. Only `access` is fit to authorize a request. */
  hasAcls(): boolean;
  /** Resolves a token's permissions, or undefined if access control is off. An empty token is anonymous. */
  access(token: string, call: Call, isWrite?: boolean): Promise<CallerAccess | undefined>;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface HttpRequest {
  readonly deps: HttpAgent;
  /** The value of the route's `{id}` placeholder, which may contain slashes. Empty if the route has none. */
  readonly id: string;
  /** `id`, split at the slashes that were not encoded. */
  readonly idSegments: readonly string[];
  /** The query parameters. */
  readonly params: Params;
  readonly headers: IncomingHttpHeaders;
  /** Aborts when the client disconnects. */
  readonly signal: AbortSignal;
  /** Every value of a query parameter that may be repeated. */
  all(name: string): string[];
  /** Read on demand, and only once: a route that takes no body ignores it, as in Nomad. */
  body(): Promise<Buffer>;
  /** A hash of the write's path, parameters and body (if already read). Ignores the `region` parameter. */
  fingerprint(): string;
  /** Whether the caller is a task or another container, whose own 127.0.0.1 does not lead to the Docker host. */
  hasOwnLoopback(): boolean;
  /** Whether the caller neither connects from this machine's loopback nor has shown a certificate of the CA. */
  isStranger(): boolean;
  /** Marks the request as long-running, so that it is ended when the agent shuts down. */
  mayBlock(): void;
}

export interface HttpReply {
  /** Default 200. */
  readonly status?: number;
  /** The content type. Defaults to JSON, which `?pretty` indents in a 200 reply that is not a stream. */
  readonly type?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * Other requests are served between the chunks of an iterable. An async iterable is a stream: a failure before its
   * first chunk becomes an error status, and a later failure closes the connection.
   */
  readonly body: string | Payload | JsonList | Iterable<string> | AsyncIterable<string | Uint8Array>;
}

/** Replies with the same `rows` object share the serialized JSON. A long list is sent in chunks. */
export interface JsonList<Row = unknown> {
  readonly rows: readonly Row[];
  toJson(row: Row): string;
}

export function textReply(status: number, body: string): HttpReply {
  return { status, type: "text/plain; charset=utf-8", body };
}
