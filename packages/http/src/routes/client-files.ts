// The files and logs of allocations.

import { BYTES, type HttpReply, parseBool, type Returns } from "@steppe/api";
import { own, SteppeError } from "@steppe/model";
import type { RouteRequest } from "../route.ts";
import type { AgentRoute } from "./access.ts";
import { askJson, type NodeCall, stream, TASK } from "./client.ts";
import { FILE_INFO, FRAMES } from "./client-shapes.ts";

const PLAIN_TEXT = "text/plain; charset=utf-8";
const FILE = { path: "Path relative to the allocation directory." };
const FOLLOW = {
  offset: ["int64", "Where to start, in bytes."],
  origin: [{ values: ["start", "end"] }, "Where the offset counts from."],
  follow: ["bool", "Keep streaming as the file grows."],
  plain: ["bool", "Return plain text instead of JSON frames."],
} as const;
const CONTENTS: Returns = { raw: ["text/plain", BYTES] };

export const clientFileRoutes: readonly AgentRoute[] = [
  {
    route: "GET /v1/client/fs/ls/{id}",
    name: "files.list",
    summary: "List a directory of an allocation",
    params: FILE,
    returns: { json: { list: FILE_INFO } },
    access: "delegated",
    handle: (request) =>
      askJson(request, { method: "fs.ls", alloc: allocOf(request), args: { path: request.params.path || "/" } }),
  },
  {
    route: "GET /v1/client/fs/stat/{id}",
    name: "files.stat",
    summary: "Read the metadata of an allocation's file",
    params: FILE,
    returns: { json: FILE_INFO },
    access: "delegated",
    handle: (request) =>
      askJson(request, { method: "fs.stat", alloc: allocOf(request), args: { path: fileName(request) } }),
  },
  {
    route: "GET /v1/client/fs/cat/{id}",
    name: "files.read",
    summary: "Read a file of an allocation",
    params: FILE,
    returns: CONTENTS,
    access: "delegated",
    handle: (request) =>
      bytes(request, { method: "fs.read", alloc: allocOf(request), args: { path: fileName(request) } }),
  },
  {
    route: "GET /v1/client/fs/readat/{id}",
    name: "files.readAt",
    summary: "Read part of a file",
    params: {
      ...FILE,
      offset: ["int64", "Offset of the first byte to read."],
      limit: ["int64", "Maximum number of bytes to read."],
    },
    returns: CONTENTS,
    access: "delegated",
    handle(request) {
      const alloc = allocOf(request);
      const path = fileName(request);
      const { params } = request;
      const args = {
        path,
        offset: position(params.offset ?? "", "offset"),
        limit: position(params.limit || "0", "limit"),
      };
      return bytes(request, { method: "fs.read", alloc, args });
    },
  },
  {
    route: "GET /v1/client/fs/stream/{id}",
    name: "files.stream",
    summary: "Stream a file as JSON frames",
    params: { ...FILE, ...FOLLOW },
    returns: FRAMES,
    access: "delegated",
    handle(request) {
      const alloc = allocOf(request);
      const path = fileName(request);
      const [follow, plain] = [flag(request, "follow", true), flag(request, "plain", false)];
      const args = { path, ...streamArguments(request), follow, plain };
      const body = stream(request, { method: "fs.stream", alloc, args });
      return plain ? { type: PLAIN_TEXT, body } : { body };
    },
  },
  {
    route: "GET /v1/client/fs/logs/{id}",
    summary: "Stream a task's logs",
    params: { ...TASK, type: [{ values: ["stdout", "stderr"] }, "Log to read."], ...FOLLOW },
    returns: FRAMES,
    access: "delegated",
    handle(request) {
      const alloc = allocOf(request);
      const { task = "", type = "" } = request.params;
      if (task === "") throw new SteppeError("invalid", "must provide task name");
      const [follow, plain] = [flag(request, "follow", false), flag(request, "plain", false)];
      if (type !== "stdout" && type !== "stderr") {
        throw new SteppeError("invalid", "must provide log type (stdout/stderr)");
      }
      const args = { task, type, follow, plain, ...streamArguments(request) };
      const body = stream(request, { method: "fs.logs", alloc, args });
      return plain ? { type: PLAIN_TEXT, body } : { body };
    },
  },
];

/** Streams a file. It is served as text unless its first chunk contains a NUL byte. */
async function bytes(request: RouteRequest, call: NodeCall): Promise<HttpReply> {
  const chunks = stream(request, call);
  const first = (await chunks.next()).value ?? new Uint8Array(0);
  async function* all() {
    try {
      yield first;
      yield* chunks;
    } finally {
      await chunks.return();
    }
  }
  return { type: first.includes(0) ? BYTES : PLAIN_TEXT, body: all() };
}

function allocOf({ id }: RouteRequest): string {
  if (id === "") throw new SteppeError("invalid", "must provide a valid alloc id");
  return id;
}

function fileName(request: RouteRequest): string {
  const { path } = request.params;
  if (path === undefined || path === "") throw new SteppeError("invalid", "must provide a file name");
  return path;
}

function streamArguments({ params }: RouteRequest): object {
  const { origin = "", offset = "" } = params;
  if (origin !== "" && origin !== "start" && origin !== "end") {
    throw new SteppeError("invalid", "origin must be start or end");
  }
  return { origin: origin || "start", offset: position(offset || "0", "offset") };
}

function position(text: string, name: string): number {
  const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
  if (Number.isSafeInteger(value)) return value;
  const cause = `strconv.ParseInt: parsing ${JSON.stringify(text)}: invalid syntax`;
  throw new SteppeError("invalid", `error parsing ${name}: ${cause}`);
}

function flag({ params }: RouteRequest, name: string, otherwise: boolean): boolean {
  const text = own(params, name) ?? "";
  if (text === "") return otherwise;
  const value = parseBool(text);
  if (value !== undefined) return value;
  const cause = `strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`;
  throw new SteppeError("invalid", `failed to parse ${name} field to boolean: ${cause}`);
}
