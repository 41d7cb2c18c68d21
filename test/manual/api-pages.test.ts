// The pages of the HTTP and gRPC APIs list the error codes and services that the code has.
import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, test } from "vitest";
import { type ErrorCode, GRPC_STATUS, HTTP_STATUS } from "../../packages/model/src/errors.ts";
import { tableRows } from "./table-rows.ts";

const PROTO = resolve(import.meta.dirname, "../../proto/steppe/v1");

/** In the order of their numbers, which gRPC fixes. */
const STATUS_NAMES = `OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED
  RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS
  UNAUTHENTICATED`.split(/\s+/);

test("docs/reference/api.md has each error code once, with its gRPC status and HTTP status", () => {
  const codes = Object.keys(HTTP_STATUS) as ErrorCode[];
  const expected = codes.map((code) => `${code} ${STATUS_NAMES[GRPC_STATUS[code]]} ${HTTP_STATUS[code]}`);
  const listed = tableRows("reference/api.md", "Errors").map((cells) => cells.slice(0, 3).join(" "));
  expect(listed.sort()).toEqual(expected.sort());
});

test("docs/reference/grpc.md has each service of the contract once", () => {
  const contract = readdirSync(PROTO).map((name) => readFileSync(join(PROTO, name), "utf8"));
  const services = contract.join("\n").match(/(?<=^service )\w+/gm) ?? [];
  const listed = tableRows("reference/grpc.md", "Services").flatMap(([names = ""]) => names.split(", "));
  expect(listed.sort()).toEqual(services.sort());
});
