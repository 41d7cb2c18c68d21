import type { Schema } from "./schemas.ts";

export interface Parameter {
  readonly name: string;
  readonly in: "query" | "header";
  readonly description: string;
  readonly schema: Schema;
  readonly allowEmptyValue?: true;
}

/** Query parameters and headers that more than one route takes, by name. */
const UNNAMED: Readonly<Record<string, Parameter>> = {
  region: query("Target region. Defaults to the agent's region. On lists, `*` selects all regions.", {
    type: "string",
  }),
  namespace: query("Target namespace. Defaults to `default`. On lists, `*` selects all namespaces.", {
    type: "string",
  }),
  index: query("Blocking query: wait until the result has changed after this index.", { type: "integer", minimum: 0 }),
  wait: query("Maximum time to block, as a Go duration. Defaults to 5m; the limit is 10m.", { type: "string" }),
  stale: flag(
    "Allow a stale read from the server's local state, or from a read replica if the target region is unreachable.",
  ),
  max_stale: query(
    "Allow a stale read, also from a read replica of another region, if the state is no older than this duration.",
    { type: "string" },
  ),
  consistent: flag("Linearizable read: commit a no-op log entry before answering.", { type: "string", "x-flag": true }),
  prefix: query("List only items whose ID or name starts with this prefix.", { type: "string" }),
  filter: query("Filter expression that listed items must match.", { type: "string" }),
  per_page: query("Maximum number of items per page. If more remain, the response has an X-Nomad-NextToken header.", {
    type: "integer",
  }),
  next_token: query("Start of the page: the X-Nomad-NextToken header of the previous response.", { type: "string" }),
  reverse: query("List in reverse order.", { type: "boolean" }),
  queue: query(
    "If the target region is unreachable, queue the write for up to this duration (at most 24h) and return 202.",
    { type: "string" },
  ),
  pretty: flag("Indent the JSON response."),
  idempotencyKey: {
    name: "Idempotency-Key",
    in: "header",
    description: "Identifies the write. A retry with the same key returns the first result and changes nothing.",
    schema: { type: "string", maxLength: 255 },
  },
};

export const PARAMETERS: Readonly<Record<string, Parameter>> = Object.fromEntries(
  Object.entries(UNNAMED).map(([key, parameter]) => [key, { ...parameter, name: parameter.name || key }]),
);

/** The shared parameters of reads, paged lists and writes. */
export const READ = ["region", "namespace", "index", "wait", "stale", "max_stale", "consistent", "pretty"];
export const LIST = [...READ, "prefix", "filter", "per_page", "next_token", "reverse"];
export const WRITE = ["region", "namespace", "idempotencyKey"];

/** Describes a query parameter. Shared parameters omit `name`, which is their key. */
export function query(description: string, schema: Schema, name = ""): Parameter {
  return { name, in: "query", description, schema };
}

/** True without a value too. */
function flag(description: string, schema: Schema = { type: "boolean" }): Parameter {
  return { ...query(description, schema), allowEmptyValue: true };
}
