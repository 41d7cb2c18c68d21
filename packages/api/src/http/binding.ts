import type { HttpReply, HttpRequest } from "./exchange.ts";
import type { Params } from "./params.ts";
/** How a method is served by HTTP. Region, namespace, token and the options of reads and writes are taken care of. */
export interface Binding<Request, Response> {
  /** Methods and path, such as `PUT|POST /v1/job/{id}/plan`. */
  readonly route: string | string[];
  /** For a route that does something narrower than its method. */
  readonly summary?: string;
  /** The field of the request that `{id}` goes into. */
  readonly id?: keyof Request;
  /** The error for an empty `{id}`, which otherwise reaches the handler. */
  readonly missingId?: string;
  /** The fields of the request that come from query parameters. */
  readonly params?: { readonly [Field in keyof Request]?: Param<Request[Field]> };
  /** Descriptions of the parameters that `request` or `reply` read themselves. */
  readonly otherParams?: Readonly<Record<string, string>>;
  /** Whether it takes a request over from the other method that has this route. */
  overrides?(params: Params): boolean;
  /** The message in a write's body. Unless `request` is given, it is the request. */
  readonly body?: string;
  /** Reads the fields that nothing above covers. */
  request?(http: HttpRequest): Partial<Request> | Promise<Partial<Request>>;
  /** Throws for a complete request that HTTP refuses before any region is asked. */
  check?(request: Request, http: HttpRequest): void;
  readonly reply: Reply<Response, Request>;
}

export type Param<Value> = readonly [name: string, parse: (params: Params, name: string) => Value, description: string];

/** Makes the reply, or just its body. It gets the index headers unless it brings headers of its own. */
export interface Reply<Response, Request = unknown> {
  (response: Response, http: HttpRequest, request: Request): HttpReply | HttpReply["body"];
  /** For the OpenAPI document. */
  returns?: { readonly message: string; readonly isList: boolean } | undefined;
}

export type Bindings<Request, Response> = Binding<Request, Response> | Binding<Request, Response>[] | false;
