// Extracts a request's target (region, namespace and token) from its URL, headers and body.

import type { IncomingHttpHeaders } from "node:http";
import { yieldToRequests } from "@steppe/log";
import { DAY, fromJson, namesRegions, parseDuration, quote, regionsOf, SteppeError } from "@steppe/model";
import type { Job, QueryOptions, WriteOptions } from "@steppe/proto";
import { type Fields, parseObject, stringField } from "./body.ts";
import type { HttpAgent, HttpRequest } from "./exchange.ts";
import { queryOptions } from "./query-options.ts";

/** After parsing a body of more bytes than this, the handler yields to other requests. */
const LONG_BODY = 256 * 1024;

/** An empty region is the agent's own. */
export type Target = Pick<WriteOptions, "Region" | "Namespace" | "AuthToken">;

/** A request body, whose fields may name the target. `message` is the type name used in errors. */
export interface Body {
  readonly message: string;
  readonly fields: Fields;
}

const NO_BODY: Body = { message: "", fields: {} };

/** Parses the options of a read, and marks a blocking query to be ended when the agent shuts down. */
export function readOptions(http: HttpRequest, body: Body = NO_BODY): QueryOptions {
  const options = { ...queryOptions(http.params), ...targetOf(http, body) };
  if (options.MinQueryIndex > 0) http.mayBlock();
  return options;
}

/**
 * Parses the options of a write; call it after reading the body. `job` is the job in the body, if any. Without an
 * `Idempotency-Key` the request ID stays empty, and is generated later.
 */
export function writeOptions(http: HttpRequest, body: Body = NO_BODY, job?: Job): WriteOptions {
  const key = requestId(http.headers);
  return {
    ...targetOf(http, body, job),
    RequestID: key,
    Fingerprint: key === "" ? "" : http.fingerprint(),
    Forwarded: false,
    WaitUntil: waitUntil(http),
    Traceparent: http.headers.traceparent?.toString(),
  };
}

/** The deadline for a write queued for an unreachable region. Undefined without `?queue`: such a write fails. */
function waitUntil({ params: { queue }, deps }: HttpRequest): number | undefined {
  if (queue === undefined) return undefined;
  const time = parseDuration(queue);
  if (time !== undefined && time > 0 && time <= DAY) return deps.clock.wallNs() + time;
  throw new SteppeError("invalid", `Invalid queue ${quote(queue)}: expected a duration of at most 24h, such as 10m`);
}

/** The URL takes precedence over the body's top-level fields, which take precedence over the job in the body. */
export function targetOf(
  { deps, params, headers }: Pick<HttpRequest, "deps" | "params" | "headers">,
  { message, fields }: Body = NO_BODY,
  job?: Job,
): Target {
  const region = params.region || stringField(message, fields, "Region");
  const namespace = params.namespace || stringField(message, fields, "Namespace") || job?.Namespace;
  return {
    Region:
      job !== undefined && namesRegions(job)
        ? homeOf(deps, job, region)
        : resolveRegion(deps, region || (job?.Region ?? "")),
    Namespace: namespace || "default",
    AuthToken: authToken(headers) || stringField(message, fields, "SecretID"),
  };
}

/**
 * Resolves a region name from a request; an empty result means the agent's region. Old clients write `global` into
 * every job, so that name also means the agent's region, unless a known region, alive or not, is called `global`.
 */
export function resolveRegion(deps: HttpAgent, name: string): string {
  if (name === deps.region) return "";
  if (name !== "global") return name;
  const isKnown = deps.regions().includes("global") || deps.members().some((member) => member.Region === "global");
  return isKnown ? "global" : "";
}

/**
 * The region that accepts a multiregion job and replicates it to the job's other regions: the requested region, else
 * the agent's region if the job names it, else the job's first reachable region.
 */
function homeOf(deps: HttpAgent, job: Job, asked: string): string {
  if (asked !== "") return resolveRegion(deps, asked);
  const names = regionsOf(job);
  if (names.includes(deps.region)) return "";
  const alive = deps.regions();
  return names.find((name) => alive.includes(name)) ?? names[0] ?? "";
}

/** Parses the body as JSON. Throws `invalid` if the body is empty. */
export async function requiredBody(http: HttpRequest): Promise<Fields> {
  const body = await http.body();
  if (body.length === 0) throw new SteppeError("invalid", "Request body is empty");
  const fields = parseObject(body);
  // Processing a long body takes as long as parsing it did, so let other requests run in between.
  if (body.length > LONG_BODY) await yieldToRequests();
  return fields;
}

/** Parses the body as JSON. An empty body counts as `{}`. */
export async function optionalBody(http: HttpRequest): Promise<Fields> {
  const body = await http.body();
  return body.length === 0 ? {} : parseObject(body);
}

/** Decodes the body as the protobuf `message`, and adds write options. The body may also name the target. */
export async function readWrite<T extends { readonly Write: WriteOptions | undefined }>(
  http: HttpRequest,
  message: string,
  nameInErrors: string = message,
): Promise<T & { readonly Write: WriteOptions }> {
  const fields = await requiredBody(http);
  const request = fromJson<T>(message, fields, nameInErrors);
  return { ...request, Write: writeOptions(http, { message, fields }) };
}

/** The secret of `X-Nomad-Token`, else of `Authorization: Bearer`; empty when there is none. */
export function authToken(headers: IncomingHttpHeaders): string {
  const token = headers["x-nomad-token"];
  if (typeof token === "string" && token !== "") return token.trim();
  const authorization = headers.authorization;
  if (authorization === undefined) return "";
  return /^bearer\s+(\S+)/i.exec(authorization)?.[1] ?? "";
}

/** The client's idempotency key, which makes retries count as one write; empty if there is none. */
function requestId(headers: IncomingHttpHeaders): string {
  const key = headers["idempotency-key"];
  if (key === undefined) return "";
  if (typeof key === "string" && /^[\x20-\x7e]{1,255}$/.test(key)) return key;
  throw new SteppeError("invalid", "Idempotency-Key must be 1 to 255 printable ASCII characters");
}
