import type { HttpReply, HttpRequest } from "@steppe/api";
import type { Call } from "@steppe/model";
import type { HttpNeeds } from "./needs.ts";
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
  handle(request: RouteRequest): HttpReply | Promise<HttpReply>;
}

/** A request is also the `Call` that methods get. */
export interface RouteRequest extends HttpRequest, Call {
  readonly needs: HttpNeeds;
}
