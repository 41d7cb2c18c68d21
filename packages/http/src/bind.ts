// Creates the HTTP routes of the API's methods from their declarations in packages/api.
import {
  type ApiRequest,
  type ApiResponse,
  answeredBy,
  type Binding,
  type Bindings,
  type HttpReply,
  hasParam,
  indexHeader,
  METHODS,
  type Method,
  messageName,
  metaHeaders,
  type Param,
  type ParamDocs,
  readOptions,
  readWrite,
  switchParam,
  targetOf,
  tokenOf,
  writeOptions,
} from "@steppe/api";
import { Queued } from "@steppe/federation";
import { parseTraceparent, SteppeError } from "@steppe/model";
import type { Route, RouteRequest } from "./route.ts";

type AnyBinding = Binding<ApiRequest, never>;

interface BoundRoute extends Route {
  readonly binding: AnyBinding;
}

const BOUND: readonly BoundRoute[] = [...METHODS.values()].flatMap((method) =>
  method.kind === "stream"
    ? routesOf(
        method,
        (request, http) => http.deps.api.stream(method, request, http),
        () => ({}),
      )
    : routesOf(
        method,
        async (request, http) => {
          let answer: unknown;
          try {
            const response = await http.deps.api.call(method, request, http);
            answer = response;
            return response;
          } catch (error) {
            answer = error;
            throw error;
          } finally {
            namePath(http, request, answer);
          }
        },
        method.kind === "write" ? writeHeaders : readHeaders,
      ),
);

export const METHOD_ROUTES: readonly Route[] = BOUND.filter(({ binding }) => !binding.overrides).map(withOverrides);

function routesOf<Response>(
  method: Method & { readonly http: Bindings<ApiRequest, Response> },
  call: (request: ApiRequest, http: RouteRequest) => Response | Promise<Response | Queued>,
  headersOf: (response: Response) => Record<string, string>,
): BoundRoute[] {
  const bindings: Bindings<ApiRequest, Response> = method.http;
  return [bindings || []].flat().flatMap((binding) => {
    const { name = method.name, summary = method.summary, body, isSteppeOnly, headers } = binding;
    const fieldParams = Object.entries<Param<unknown>>(binding.params ?? {});
    const params = {
      ...Object.fromEntries(fieldParams.map(([field, param]) => [param[0], paramDocs(method, field, param)])),
      ...binding.otherParams,
    };
    const described = { summary, isSteppeOnly, params, body, headers, returns: binding.reply.returns, method };
    const read =
      binding.request ?? (body === undefined ? undefined : (http: RouteRequest) => readWrite(http, messageName(body)));

    async function handle(http: RouteRequest, missingId: string | undefined): Promise<HttpReply> {
      if (missingId !== undefined && http.id === "") throw new SteppeError("invalid", missingId);
      const request: Mutable<ApiRequest> = read
        ? { ...method.requestType.create(), ...(await read(http)) }
        : method.requestType.create();
      for (const [field, [name, parse]] of fieldParams) Reflect.set(request, field, parse(http.params, name));
      if (binding.id !== undefined) Reflect.set(request, binding.id, http.id);
      // This must follow reading the body: the body is part of the hash that is sent with a write's idempotency key.
      if (method.kind === "write") request.Write ??= writeOptions(http);
      else if ("Query" in request) request.Query ??= readOptions(http);
      else request.Region = targetOf(http).Region;
      binding.check?.(request, http);

      const response = await call(request, http);
      if (response instanceof Queued) return queuedReply(response);
      const reply = binding.reply.write(response, http, request);
      const headers = headersOf(response);
      return typeof reply === "object" && "body" in reply ? { headers, ...reply } : { headers, body: reply };
    }

    return [binding.route].flat().map((route, n): BoundRoute => {
      const missingId = route.includes("{id}") ? binding.missingId : undefined;
      return {
        ...described,
        route,
        name: (n === 0 && name) || undefined,
        binding,
        handle: (http) => handle(http, missingId),
      };
    });
  });
}

/** A parameter has the type of the field that it sets. An optional field has no default to tell it by. */
function paramDocs({ requestType }: Method, field: string, [, parse, description]: Param<unknown>): ParamDocs {
  const type = typeof Reflect.get(requestType.create(), field);
  if (type === "string") return description;
  return [parse === hasParam ? "flag" : type === "boolean" || parse === switchParam ? "bool" : "int64", description];
}

/** Sets the headers that name a write's trace, and who gave the response or the error, as far as this agent knows. */
function namePath({ deps, replyHeaders }: RouteRequest, request: ApiRequest, answer: unknown): void {
  const trace = parseTraceparent(request.Write?.Traceparent);
  if (trace !== undefined) replyHeaders["steppe-trace-id"] = trace.TraceID;
  const by = answeredBy(answer) ?? (deps.isProxy ? undefined : { Region: deps.region, Server: deps.name });
  if (by?.Region) replyHeaders["steppe-region"] = encodeURI(by.Region);
  const isUnknown = tokenOf(request) === "" || (answer instanceof SteppeError && answer.code === "permission-denied");
  if (by?.Server && !(isUnknown && deps.hasAcls())) replyHeaders["steppe-server"] = encodeURI(by.Server);
}

type Mutable<T> = { -readonly [Field in keyof T]: T[Field] };

function withOverrides(usual: Route): Route {
  const others = BOUND.filter(({ binding, route }) => binding.overrides && route === usual.route);
  if (others.length === 0) return usual;
  return {
    ...usual,
    summary: [usual, ...others].map(({ summary }) => summary).join(". "),
    params: Object.fromEntries([usual, ...others].flatMap(({ params = {} }) => Object.entries(params))),
    handle: (http) => (others.find(({ binding }) => binding.overrides?.(http.params)) ?? usual).handle(http),
  };
}

function readHeaders({ Meta }: ApiResponse): Record<string, string> {
  return Meta === undefined ? {} : metaHeaders(Meta);
}

function writeHeaders({ Meta, Index = Meta?.Index }: ApiResponse): Record<string, string> {
  return Index === undefined ? {} : indexHeader(Index);
}

function queuedReply({ id }: Queued): HttpReply {
  return { status: 202, headers: { Location: `/v1/queued-write/${id}` }, body: JSON.stringify({ QueuedWriteID: id }) };
}
