import type { HttpReply, HttpRequest } from "./exchange.ts";
import type { Params } from "./params.ts";
import type { ObjectShape, ParamDocs, Returns } from "./shape.ts";

/** Maps a method to an HTTP route. Region, namespace, token, and read and write options are parsed automatically. */
export interface Binding<Request, Response> {
  /** HTTP methods and path, such as `PUT|POST /v1/job/{id}/plan`. */
  readonly route: string | string[];
  /**
   * The name of the client's method for the first route, such as `jobs.plan`. Defaults to the API method's name.
   * `false`: the client has a hand-written method instead.
   */
  readonly name?: string | false;
  /** Nomad 1.11.3 lacks the route. */
  readonly isSteppeOnly?: true;
  /** Overrides the method's summary, for a route that does something narrower. */
  readonly summary?: string;
  /** The field of the request that `{id}` goes into. */
  readonly id?: keyof Request;
  /** The error for an empty `{id}`, which otherwise reaches the handler. */
  readonly missingId?: string;
  /** The fields of the request that come from query parameters. */
  readonly params?: { readonly [Field in keyof Request]?: Param<Request[Field]> };
  /** Descriptions of the parameters that `request` or `reply` read themselves. */
  readonly otherParams?: Readonly<Record<string, ParamDocs>>;
  /**
   * If two methods share the route: whether a request with these parameters goes to this binding, not to the other
   * method's.
   */
  overrides?(params: Params): boolean;
  /** The message or shape of the body. Unless `request` is given, the body is decoded as that message. */
  readonly body?: string | ObjectShape;
  /** Reads the request fields that `id`, `params` and `body` do not cover. */
  request?(http: HttpRequest): Partial<Request> | Promise<Partial<Request>>;
  /** Validates the assembled request, and throws to reject it before it is routed to a region. */
  check?(request: Request, http: HttpRequest): void;
  /** The API's headers in the response, if they are not those of the method's kind. */
  readonly headers?: readonly string[];
  readonly reply: Reply<Response, Request>;
}

export type Param<Value> = readonly [name: string, parse: (params: Params, name: string) => Value, description: string];

/** Builds the HTTP reply, or just its body. The index headers are added unless the reply sets its own headers. */
export type WriteReply<Response, Request = unknown> = (
  response: Response,
  http: HttpRequest,
  request: Request,
) => HttpReply | HttpReply["body"];

export interface Reply<Response, Request = unknown> {
  readonly returns: Returns;
  readonly write: WriteReply<Response, Request>;
}

export type Bindings<Request, Response> = Binding<Request, Response> | Binding<Request, Response>[] | false;
