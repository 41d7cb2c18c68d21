// The usual ways to turn an API method's response into an HTTP reply, for the `http.reply` of its declaration.

import { listToJson, toJson } from "@steppe/model";
import type { ApiResponse, RowOf, RowsField } from "../messages.ts";
import type { Reply } from "./binding.ts";
import { type HttpReply, textReply } from "./exchange.ts";
import { rowsOfRegions } from "./of-regions.ts";

/** Replies with one field of the response, or with 404 and the text `notFound` if the field is unset. */
export function one<Response, Field extends keyof Response & string>(
  field: Field,
  notFound: string,
  message: string = field,
  write: (value: NonNullable<Response[Field]>) => HttpReply["body"] = (value) => toJson(message, value),
): Reply<Response> {
  return returning(message, ({ [field]: value }) => (value ? write(value) : textReply(404, notFound)));
}

/** Replies with the rows of a list. If the response spans regions, each row starts with its region. */
export function rows<Response extends ApiResponse>(
  field: NoInfer<RowsField<Response>>,
  message: string,
  write?: (row: RowOf<Response>) => string,
): Reply<Response> {
  const toJson = (some: readonly RowOf<Response>[]) =>
    write === undefined ? listToJson(message, some as readonly object[]) : `[${some.map(write).join(",")}]`;
  const reply: Reply<Response> = (response) => {
    const values = response[field] as RowOf<Response>[];
    const regions = response.Meta?.Regions?.OfRows ?? [];
    return regions.length === 0 ? { rows: values, toJson } : rowsOfRegions(values, regions, toJson);
  };
  return returning(message, reply, true);
}

/** Replies with an object that has these fields of the response, in this order. */
export function fields<Response>(...names: NoInfer<keyof Response>[]): Reply<Response> {
  return (response) => JSON.stringify(Object.fromEntries(names.map((name) => [name, response[name] ?? null])));
}

export const noBody: Reply<unknown> = () => "";

/** Replies 404 unless the response's `Found` is set. For lists whose parent, such as a job, may not exist. */
export function ifFound<Response extends { readonly Found: boolean }>(
  reply: Reply<Response>,
  notFound: (id: string) => string,
): Reply<Response> {
  const checked: Reply<Response> = (response, http, request) =>
    response.Found ? reply(response, http, request) : textReply(404, notFound(http.id));
  checked.returns = reply.returns;
  return checked;
}

/** Records which message a reply returns, for the OpenAPI document. */
export function returning<Response>(message: string, reply: Reply<Response>, isList = false): Reply<Response> {
  reply.returns = { message, isList };
  return reply;
}

/** Drops a reply's OpenAPI schema, which would mislead generated clients if the JSON differs from the message. */
export function withoutSchema<Response>(reply: Reply<Response>): Reply<Response> {
  return (...args) => reply(...args);
}

export function indexHeader(index: number): Record<string, string> {
  return { "X-Nomad-Index": String(index) };
}

// Nomad includes these read metadata fields in responses to writes, and always leaves them empty.
export const UNFILLED = { LastContact: 0, KnownLeader: false, NextToken: "" };
