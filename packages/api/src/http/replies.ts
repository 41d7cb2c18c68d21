// The usual ways to turn an API method's response into an HTTP reply, for the `http.reply` of its declaration.

import { toJson } from "@steppe/model";
import type { ApiResponse, RowOf, RowsField } from "../messages.ts";
import type { Reply, WriteReply } from "./binding.ts";
import { type HttpReply, textReply } from "./exchange.ts";
import { rowsOfRegions } from "./of-regions.ts";
import type { FieldShapes, ObjectShape, Shape } from "./shape.ts";

/** Replies with one field of the response, or with 404 and the text `notFound` if the field is unset. */
export function one<Response, Field extends keyof Response & string>(
  field: Field,
  notFound: string,
  shape: string | ObjectShape = field,
  write: (value: NonNullable<Response[Field]>) => HttpReply["body"] = (value) => toJson(messageName(shape), value),
): Reply<Response> {
  return returning(shape, ({ [field]: value }) => (value ? write(value) : textReply(404, notFound)));
}

/** Replies with the rows of a list. If the response spans regions, each row starts with its region. */
export function rows<Response extends ApiResponse>(
  field: NoInfer<RowsField<Response>>,
  shape: string | ObjectShape,
  write: (row: RowOf<Response>) => string = (row) => toJson(messageName(shape), row as object),
): Reply<Response> {
  return returning({ list: shape }, (response) => {
    const values = response[field] as RowOf<Response>[];
    const regions = response.Meta?.Regions?.OfRows ?? [];
    return regions.length === 0 ? { rows: values, toJson: write } : rowsOfRegions(values, regions, write);
  });
}

/** Replies with an object that has these fields of the response, in this order. */
export function fields<Response>(...names: NoInfer<keyof Response & string>[]): Reply<Response> {
  return returning({ only: names }, (response) =>
    JSON.stringify(Object.fromEntries(names.map((name) => [name, response[name] ?? null]))),
  );
}

export const noBody: Reply<unknown> = { returns: {}, write: () => "" };

/** Replies 404 unless the response's `Found` is set. For lists whose parent, such as a job, may not exist. */
export function ifFound<Response extends { readonly Found: boolean }>(
  reply: Reply<Response>,
  notFound: (id: string) => string,
): Reply<Response> {
  return {
    ...reply,
    write: (response, http, request) =>
      response.Found ? reply.write(response, http, request) : textReply(404, notFound(http.id)),
  };
}

/** A reply whose JSON has this shape. */
export function returning<Response, Request = unknown>(
  json: Shape,
  write: WriteReply<Response, Request>,
): Reply<Response, Request> {
  return { returns: { json }, write };
}

/** The message that a shape is made of; empty if there is none. */
export function messageName(shape: string | ObjectShape): string {
  return typeof shape === "string" ? shape : (shape.of ?? "");
}

export function indexHeader(index: number): Record<string, string> {
  return { "x-nomad-index": String(index) };
}

// Nomad includes these read metadata fields in responses to writes, and always leaves them empty.
export const UNFILLED = { LastContact: 0, KnownLeader: false, NextToken: "" };

const UNUSED = "Not used in the response to a write.";
export const UNFILLED_FIELDS: FieldShapes = {
  LastContact: ["int64", UNUSED],
  KnownLeader: ["bool", UNUSED],
  NextToken: ["string", UNUSED],
};
