import { type HttpReply, type HttpRequest, textReply } from "@steppe/api";
import type { Call } from "@steppe/model";
import type { WebSocket } from "ws";
import type { HttpDeps } from "./deps.ts";

/** One entry of the HTTP API: served by the app, and described by the OpenAPI document. */
export interface Route {
  /** Methods and path, such as `PUT|POST /v1/job/{id}/plan`. GET stands for HEAD as well. */
  readonly route: string;
  readonly summary: string;
  /** Query parameters beside those that all reads, lists or writes take, with their descriptions. */
  readonly params?: Readonly<Record<string, string>>;
  /** Message of the request's body. */
  readonly body?: string | undefined;
  /** Message of the reply, or of each of its rows. */
  readonly returns?: { readonly message: string; readonly isList: boolean } | undefined;
  /** Takes the parameters that filter and page a list. */
  readonly isPaged?: boolean;
  /** Takes `?queue=`. */
  readonly isQueueable?: boolean;
  handle(request: RouteRequest): HttpReply | Promise<HttpReply>;
  /** Serves a request for a websocket in place of `handle`. */
  websocket?(socket: WebSocket, request: RouteRequest): void;
}

/** A request is also the `Call` that methods get. */
export interface RouteRequest extends HttpRequest, Call {
  readonly deps: HttpDeps;
  /** The body as it comes, of any size. */
  bodyPieces(): AsyncIterable<Uint8Array>;
}

/** One method of a route. */
export interface Operation {
  readonly method: string;
  readonly path: string;
  readonly route: Route;
}

export function operationsOf(route: Route): Operation[] {
  const [methods = "", path = ""] = route.route.split(" ");
  return methods.split("|").map((method) => ({ method, path, route }));
}

/** The methods of a route on which Nomad ignores the method. */
export const ANY = "GET|PUT|POST|DELETE";

export const EMPTY: HttpReply = { body: "" };

export function json(value: unknown): HttpReply {
  return { body: JSON.stringify(value) };
}

export function redirect(status: number, Location: string): HttpReply {
  return { ...textReply(status, ""), headers: { Location } };
}
