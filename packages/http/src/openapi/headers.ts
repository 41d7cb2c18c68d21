// The headers of responses, apart from those that any HTTP server sends.
import { READ_HEADERS } from "@steppe/api";
import { HTTP_STATUS, own } from "@steppe/model";
import type { DescribedRoute } from "./describe.ts";
import type { Schema } from "./schemas.ts";

interface Header {
  readonly description: string;
  readonly schema: Schema;
}

const header = (description: string, schema: Schema = { type: "string" }): Header => ({ description, schema });
const COUNT: Schema = { type: "integer", minimum: 0 };

export const HEADERS: Readonly<Record<string, Header>> = {
  "X-Nomad-Index": header("The index of the write, or the index to pass to a blocking query.", COUNT),
  "X-Nomad-LastContact": header("The age of the state that answered, in milliseconds.", COUNT),
  "X-Nomad-KnownLeader": header("Whether the server knows a leader.", { type: "boolean" }),
  "X-Nomad-NextToken": header("The `next_token` of the next page. Absent on the last page."),
  "Steppe-Region": header("The region that answered, percent-encoded."),
  "Steppe-Server": header("The server that answered, percent-encoded. With access control, it needs a valid token."),
  "Steppe-Trace-Id": header("The ID of the write's trace."),
  "Steppe-Missing-Regions": header("With `region=*`: the regions that did not answer, separated by commas."),
  "Steppe-Copied-Regions": header("The regions that a read replica answered for, separated by commas."),
  "Steppe-Error-Code": header("The kind of error, where the status alone does not tell it.", {
    type: "string",
    enum: Object.keys(HTTP_STATUS),
  }),
  "Steppe-Outcome": header("The write may have been applied.", { type: "string", enum: ["unknown"] }),
  "Retry-After": header("The agent is overloaded. Wait this many seconds before the next attempt.", COUNT),
  Location: header("The path of the queued write, or the target of a redirect."),
  Digest: header("The body's checksum: `sha-256=`, and the hash in base64."),
};

const ANSWERED_BY = ["Steppe-Region", "Steppe-Server"];

/** That something does not exist is also the result of a read. */
export const ERROR_HEADERS: object = declared([
  "Steppe-Error-Code",
  "Steppe-Outcome",
  "Retry-After",
  "Steppe-Trace-Id",
  "Steppe-Copied-Regions",
  ...ANSWERED_BY,
  ...READ_HEADERS,
]);

export const QUEUED_HEADERS: object = declared(["Location", "Steppe-Trace-Id", ...ANSWERED_BY]);

/** The headers of a route's result. */
export function headersOf({ route: { method, headers: given }, isPaged }: DescribedRoute): object {
  if (method === undefined || method.kind === "stream") return declared(given ?? []);
  const response = method.responseType.create();
  const ofWrite = () => [...("Index" in response || "Meta" in response ? ["X-Nomad-Index"] : []), "Steppe-Trace-Id"];
  const ofRead = () => [
    ...("Meta" in response ? READ_HEADERS : []),
    ...(isPaged ? ["X-Nomad-NextToken"] : []),
    ...("merged" in method && method.merged ? ["Steppe-Missing-Regions"] : []),
    ...("fromReplica" in method && method.fromReplica ? ["Steppe-Copied-Regions"] : []),
  ];
  return declared([...(given ?? (method.kind === "write" ? ofWrite() : ofRead())), ...ANSWERED_BY]);
}

function declared(names: readonly string[]): object {
  const unknown = names.find((name) => own(HEADERS, name) === undefined);
  if (unknown !== undefined) throw new Error(`the header ${unknown} has no description`);
  return Object.fromEntries(names.map((name) => [name, { $ref: `#/components/headers/${name}` }]));
}
