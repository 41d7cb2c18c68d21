import {
  type HttpReply,
  type HttpRequest,
  type Method,
  type ObjectShape,
  type ParamDocs,
  type Returns,
  textReply,
} from "@steppe/api";
import type { Call } from "@steppe/model";
import type { WebSocket } from "ws";
import type { HttpDeps } from "./deps.ts";

/** One entry of the HTTP API: served by the app, and described by the OpenAPI document. */
export interface Route {
  /** Methods and path, such as `PUT|POST /v1/job/{id}/plan`. GET stands for HEAD as well. */
  readonly route: string;
  /** The name of the client's method, such as `jobs.plan`, which sends the route's first HTTP method. */
  readonly name?: string | undefined;
  /** Nomad 1.11.3 lacks the route. */
  readonly isSteppeOnly?: true | undefined;
  readonly summary: string;
  /** This route's own query parameters. Excludes the parameters that routes share. */
  readonly params?: Readonly<Record<string, ParamDocs>>;
  /** The message or shape of the request's body, or `BYTES`. */
  readonly body?: string | ObjectShape | undefined;
  /** `false`: the route always fails. */
  readonly returns: Returns | false;
  /** The API's headers in the response. Default: those of the method's kind. */
  readonly headers?: readonly string[] | undefined;
  /** The API method that the route calls. The agent's own routes have none. */
  readonly method?: Method;
  handle(request: RouteRequest): HttpReply | Promise<HttpReply>;
  /** Serves a request for a websocket in place of `handle`. */
  websocket?(socket: WebSocket, request: RouteRequest): void;
}

/** A request doubles as the `Call` (signal and timeout) that is passed to API methods. */
export interface RouteRequest extends HttpRequest, Call {
  readonly deps: HttpDeps;
  /** Headers for the response, even if the request fails. */
  readonly replyHeaders: Record<string, string>;
  /** Streams the body, without a size limit. */
  bodyChunks(): AsyncIterable<Uint8Array>;
}

/** One HTTP method of a route. */
export interface Operation {
  readonly method: string;
  readonly path: string;
  readonly route: Route;
}

export function operationsOf(route: Route): Operation[] {
  const [methods = "", path = ""] = route.route.split(" ");
  return methods.split("|").map((method) => ({ method, path, route }));
}

/** The HTTP methods to declare for a route that Nomad serves regardless of the method. */
export const ANY = "GET|PUT|POST|DELETE";
/** The same for a route that has an effect, to which the client sends PUT. */
export const ANY_WRITE = "PUT|GET|POST|DELETE";

export const EMPTY: HttpReply = { body: "" };

export function json(value: unknown): HttpReply {
  return { body: JSON.stringify(value) };
}

export function redirect(status: number, Location: string): HttpReply {
  return { ...textReply(status, ""), headers: { Location } };
}
