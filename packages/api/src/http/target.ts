// Whom a request is for: the region, the namespace and the token that its URL, its headers and its body name.

import type { IncomingHttpHeaders } from "node:http";
import { yieldToRequests } from "@steppe/log";
import { DAY, fromJson, namesRegions, parseDuration, quote, regionsOf, SteppeError } from "@steppe/model";
import type { Job, QueryOptions, WriteOptions } from "@steppe/proto";
import { type Fields, parseObject, stringField } from "./body.ts";
import type { HttpAgent, HttpRequest } from "./exchange.ts";
import { queryOptions } from "./query-options.ts";

/** Bytes. */
const LONG_BODY = 256 * 1024;

/** An empty region is the agent's own. */
export type Target = Pick<WriteOptions, "Region" | "Namespace" | "AuthToken">;

/** Where a body may name the target: its fields, and the message that complaints about them name. */
export interface Body {
  readonly message: string;
  readonly fields: Fields;
}

const NO_BODY: Body = { message: "", fields: {} };

/** The options of a read. One that may wait long is ended when the app closes. */
export function readOptions(http: HttpRequest, body: Body = NO_BODY): QueryOptions {
  const options = { ...queryOptions(http.params), ...targetOf(http, body) };
  if (options.MinQueryIndex > 0) http.mayBlock();
  return options;
}

/**
 * The options of a write, once its body is read; `job` is the one that it is about, when the body has one. Without an
 * `Idempotency-Key` the request ID stays empty: the router makes one.
 */
export function writeOptions(http: HttpRequest, body: Body = NO_BODY, job?: Job): WriteOptions {
  const key = requestId(http.headers);
  return {
    ...targetOf(http, body, job),
    RequestID: key,
    Fingerprint: key === "" ? "" : http.fingerprint(),
    Forwarded: false,
    WaitUntil: waitUntil(http),
  };
}

/** How long the write may wait for a region that cannot be reached; undefined: it is refused. */
function waitUntil({ params: { queue }, deps }: HttpRequest): number | undefined {
  if (queue === undefined) return undefined;
  const time = parseDuration(queue);
  if (time !== undefined && time > 0 && time <= DAY) return deps.clock.wallNs() + time;
  throw new SteppeError("invalid", `Invalid queue ${quote(queue)}: expected a duration of at most 24h, such as 10m`);
}

/** The URL counts before the body, and the body before the job in it. */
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
 * The region that a name given in a request means; empty = own. `global` is an ordinary name where a region is called
 * so, be it alive or not, and means "here" where none is: old clients write it into every job.
 */
export function resolveRegion(deps: HttpAgent, name: string): string {
  if (name === deps.region) return "";
  if (name !== "global") return name;
  const isKnown = deps.regions().includes("global") || deps.members().some((member) => member.Region === "global");
  return isKnown ? "global" : "";
}

/**
 * Where a job that names its regions is sent: the one that is asked for, else the own one if it is among
 * them, else the first that can be reached. That one gives the others their copies.
 */
function homeOf(deps: HttpAgent, job: Job, asked: string): string {
  if (asked !== "") return resolveRegion(deps, asked);
  const names = regionsOf(job);
  if (names.includes(deps.region)) return "";
  const alive = deps.regions();
  return names.find((name) => alive.includes(name)) ?? names[0] ?? "";
}

/** The body as JSON. Throws `invalid` when there is none. */
export async function requiredBody(http: HttpRequest): Promise<Fields> {
  const body = await http.body();
  if (body.length === 0) throw new SteppeError("invalid", "Request body is empty");
  const fields = parseObject(body);
  // What is made of a long one takes as long as reading it did.
  if (body.length > LONG_BODY) await yieldToRequests();
  return fields;
}

/** The body as JSON; without one, no fields. */
export async function optionalBody(http: HttpRequest): Promise<Fields> {
  const body = await http.body();
  return body.length === 0 ? {} : parseObject(body);
}

/** A write that is a message of the contract, beside whose fields the body may name the target. */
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

/** The client's own name for a write, which makes its repeats one write; empty when there is none. */
function requestId(headers: IncomingHttpHeaders): string {
  const key = headers["idempotency-key"];
  if (key === undefined) return "";
  if (typeof key === "string" && /^[\x20-\x7e]{1,255}$/.test(key)) return key;
  throw new SteppeError("invalid", "Idempotency-Key must be 1 to 255 printable ASCII characters");
}
