// The usual forms of a binding's reply.

import { listToJson, toJson } from "@steppe/model";
import type { ApiResponse, RowOf, RowsField } from "../messages.ts";
import type { Reply } from "./binding.ts";
import { type HttpReply, textReply } from "./exchange.ts";
import { rowsOfRegions } from "./of-regions.ts";

/** One field of the response, or 404 with the text `notFound`. */
export function one<Response, Field extends keyof Response & string>(
  field: Field,
  notFound: string,
  message: string = field,
  write: (value: NonNullable<Response[Field]>) => HttpReply["body"] = (value) => toJson(message, value),
): Reply<Response> {
  return returning(message, ({ [field]: value }) => (value ? write(value) : textReply(404, notFound)));
}

/** The rows of a list. In an answer of all regions, each row begins with its region. */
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

/** An object with these fields of the response, in this order. */
export function fields<Response>(...names: NoInfer<keyof Response>[]): Reply<Response> {
  return (response) => JSON.stringify(Object.fromEntries(names.map((name) => [name, response[name] ?? null])));
}

export const noBody: Reply<unknown> = () => "";

/** For the rows of something that may not exist: 404 unless the response says `Found`. */
export function ifFound<Response extends { readonly Found: boolean }>(
  reply: Reply<Response>,
  notFound: (id: string) => string,
): Reply<Response> {
  const checked: Reply<Response> = (response, http, request) =>
    response.Found ? reply(response, http, request) : textReply(404, notFound(http.id));
  checked.returns = reply.returns;
  return checked;
}

/** Names the message that a reply writes. */
export function returning<Response>(message: string, reply: Reply<Response>, isList = false): Reply<Response> {
  reply.returns = { message, isList };
  return reply;
}

/** For JSON that differs from its message, whose schema would mislead generated clients. */
export function withoutSchema<Response>(reply: Reply<Response>): Reply<Response> {
  return (...args) => reply(...args);
}

export function indexHeader(index: number): Record<string, string> {
  return { "X-Nomad-Index": String(index) };
}

// The API embeds a read's meta data in the answers to writes and never fills it in.
export const UNFILLED = { LastContact: 0, KnownLeader: false, NextToken: "" };
