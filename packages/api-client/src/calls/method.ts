// The types of the client's calls, derived from those of the routes.
import type { BlockingRoute, Operations, PagedRoute } from "../../gen/operations.ts";
import type { Layout } from "../transport/json.ts";
import type { Settings } from "../transport/options.ts";
import type { Effect } from "../transport/transport.ts";

/** An HTTP method and a path, as in the OpenAPI document, such as `GET /v1/job/{id}`. */
export type Route = keyof Operations;
export type ResponseOf<R extends Route> = Operations[R]["response"];
export type BodyOf<R extends Route> = Operations[R]["body"];
export type QueryOf<R extends Route> = Operations[R]["query"];

/** What the client needs to know of a route at run time. */
export interface Traits {
  readonly effect: Effect;
  readonly hasBody?: true;
  readonly isStream?: true;
  /** Nomad lacks the route. */
  readonly isSteppeOnly?: true;
  /** The query parameters with which the response is plain text. */
  readonly textWith?: Readonly<Record<string, string>>;
  /** Of the JSON of its responses, its errors and its stream. */
  readonly layout?: Layout;
}

export interface MethodOptions<R extends Route> extends Settings {
  /** The route's query parameters. */
  readonly query?: QueryOf<R> | undefined;
  /** Identifies a write, for a repeat by the caller. Default: a new key for each call. */
  readonly idempotencyKey?: string | undefined;
}

/** Replaces `{id}` in a route. A list is several segments of the path. */
export type Id = string | readonly string[];

export interface CallOptions<R extends Route> extends MethodOptions<R> {
  readonly id?: Id | undefined;
  readonly body?: BodyOf<R> | undefined;
}

type HasId<R> = R extends `${string}{id}${string}` ? true : false;

/** A route with `{id}` requires one. */
export type OptionsFor<R extends Route> =
  | [options: CallOptions<R> & { readonly id: Id }]
  | (HasId<R> extends false ? [options?: CallOptions<R>] : never);

export interface Reply<Body> {
  readonly body: Body;
  /** Pass it as the parameter `index` to wait for a change. */
  readonly index: number;
  /** Empty on the last page. */
  readonly nextToken: string;
  /** The region that answered. Empty from Nomad. */
  readonly region: string;
  /** The regions that did not answer a request for all regions. */
  readonly missing: readonly string[];
  /** The regions that a read replica answered for. */
  readonly copied: readonly string[];
  /** The age of the oldest state in the answer. */
  readonly lastContactMs: number;
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
}

type BodyArgument<Body> = [Body] extends [never]
  ? []
  : Record<never, never> extends Body
    ? [body?: Body]
    : [body: Body];

type Arguments<R extends Route, Options extends unknown[] = [options?: MethodOptions<R>]> = [
  ...(HasId<R> extends true ? [id: Id] : []),
  ...BodyArgument<BodyOf<R>>,
  ...Options,
];

interface Calls<Args extends readonly unknown[], Body> {
  (...args: Args): Promise<Body>;
  /** Like the call itself, with what the response's headers say. */
  reply(...args: Args): Promise<Reply<Body>>;
}

/** If the query decides between text and JSON, so does its type. */
type Callable<R extends Route> = Operations[R] extends { textWith: infer Text }
  ? Calls<Arguments<R, [options: MethodOptions<R> & { readonly query: Text }]>, string> &
      Calls<Arguments<R, [options?: MethodOptions<R> & { readonly query?: Without<Text> }]>, ResponseOf<R>> &
      Calls<Arguments<R>, ResponseOf<R> | string>
  : Calls<Arguments<R>, ResponseOf<R>>;

type Without<Query> = { readonly [Name in keyof Query]?: undefined };

/** The options with which `call` resolves with text. */
export type TextOptions<R extends Route> = Operations[R] extends { textWith: infer Text }
  ? [options: CallOptions<R> & { readonly query: Text }]
  : never;

interface Watchable<R extends Route> {
  /** Yields the current value, and then each change, by blocking queries. */
  watch(...args: Arguments<R>): AsyncGenerator<ResponseOf<R>, void>;
}

interface Paged<R extends Route> {
  /** Yields one page after another. Their size is the parameter `per_page`, by default 100. */
  pages(...args: Arguments<R>): AsyncGenerator<Reply<ResponseOf<R>>, void>;
}

/** Takes the route's ID if it has one, then its body if it has one, then options. */
export type Method<R extends Route> = Callable<R> &
  (R extends BlockingRoute ? Watchable<R> : unknown) &
  (R extends PagedRoute ? Paged<R> : unknown);
