// Routes that node agents serve. Each request is forwarded to the agent of the node or allocation, in any region.

import { randomUUID } from "node:crypto";
import {
  BYTES,
  boolField,
  type Fields,
  type HttpReply,
  mapField,
  type ObjectShape,
  objectField,
  optionalBody,
  type Returns,
  readOptions,
  requiredBody,
  STRING_MAP,
  stringField,
} from "@steppe/api";
import { SteppeError } from "@steppe/model";
import { dataOf, whole } from "../reply/chunks.ts";
import { ANY, ANY_WRITE, EMPTY, json, type RouteRequest } from "../route.ts";
import type { AgentRoute } from "./access.ts";
import { ALLOCATION_STATS, CHANGED_METADATA, CHECK_RESULT, HOST_STATS, METADATA } from "./client-shapes.ts";
import { refusing } from "./without-backing.ts";

export interface NodeCall {
  readonly method: string;
  readonly node?: string;
  readonly alloc?: string;
  readonly args?: object;
  readonly body?: Fields;
}

export const TASK = { task: "Name of the task." };
const NODE = { node_id: "ID of the node. Defaults to the agent's own node." };

const SET_METADATA: ObjectShape = {
  name: "NodeMetaApplyRequest",
  fields: {
    NodeID: ["string", NODE.node_id],
    Meta: [CHANGED_METADATA, "The values to set. Null removes a key."],
  },
  needs: ["Meta"],
};

const RESTART: ObjectShape = {
  name: "AllocRestartRequest",
  fields: {
    TaskName: ["string", "The task to restart. Defaults to all running tasks."],
    AllTasks: ["bool", "Also restart the tasks that are not running, in the order of their lifecycle."],
  },
};

const SIGNAL: ObjectShape = {
  name: "AllocSignalRequest",
  fields: {
    Signal: ["string", "Name of the signal, such as `SIGHUP`."],
    Task: ["string", "The task to signal. Defaults to all running tasks."],
  },
};

const ZERO_INDEX: Returns = { json: { fields: { Index: ["int64", "Always 0."] } } };

export const clientRoutes: readonly AgentRoute[] = [
  {
    route: `${ANY} /v1/client/stats`,
    name: "nodes.stats",
    summary: "Read a node's resource usage",
    params: NODE,
    returns: { json: HOST_STATS },
    access: "delegated",
    handle: (request) => askJson(request, { method: "node.stats", node: nodeOf(request) }),
  },
  {
    route: `${ANY_WRITE} /v1/client/gc`,
    name: "nodes.garbageCollect",
    summary: "Garbage collect the terminal allocations on a node",
    params: NODE,
    returns: {},
    access: "delegated",
    handle: (request) => nothing(request, { method: "node.gc", node: nodeOf(request) }),
  },
  {
    route: "GET /v1/client/metadata",
    name: "nodes.metadata",
    summary: "Read a node's metadata",
    params: NODE,
    returns: { json: METADATA },
    access: "delegated",
    handle: (request) => askJson(request, { method: "node.metadata", node: nodeOf(request) }),
  },
  {
    // Nomad takes only POST, so the client sends that.
    route: "POST|PUT /v1/client/metadata",
    name: "nodes.setMetadata",
    summary: "Update a node's dynamic metadata",
    params: NODE,
    body: SET_METADATA,
    returns: { json: METADATA },
    access: "delegated",
    handle: setMetadata,
  },
  {
    route: `${ANY} /v1/client/allocation/{id}/stats`,
    name: "allocations.stats",
    summary: "Read an allocation's resource usage",
    params: TASK,
    returns: { json: ALLOCATION_STATS },
    access: "delegated",
    handle: (request) =>
      askJson(request, { method: "alloc.stats", alloc: request.id, args: { task: request.params.task ?? "" } }),
  },
  ...["GET /v1/allocation/{id}/checks", "GET /v1/client/allocation/{id}/checks"].map(
    (route): AgentRoute => ({
      route,
      name: route.includes("/client/") ? "allocations.checks" : undefined,
      summary: "Read the latest results of an allocation's service checks, by check ID",
      returns: { json: { map: CHECK_RESULT } },
      access: "delegated",
      handle: (request) => askJson(request, { method: "alloc.checks", alloc: request.id }),
    }),
  ),
  {
    route: "GET /v1/client/allocation/{id}/pending",
    isSteppeOnly: true,
    name: "allocations.pending",
    summary: "Read which of an allocation's tasks have a restart or a template change pending, and why",
    returns: { json: { fields: { Tasks: [STRING_MAP, "What is pending, by task name."] } } },
    access: "delegated",
    handle: (request) => askJson(request, { method: "alloc.pending", alloc: request.id }),
  },
  {
    route: "GET /v1/client/allocation/{id}/snapshot",
    name: "allocations.snapshot",
    summary: "Download a terminal allocation's data and its tasks' local directories as a tar archive",
    returns: { raw: [BYTES] },
    access: "delegated",
    handle: (request) => ({
      type: BYTES,
      body: stream(request, { method: "alloc.snapshot", alloc: request.id }),
    }),
  },
  {
    route: `${ANY_WRITE} /v1/client/allocation/{id}/restart`,
    name: "allocations.restart",
    summary: "Restart an allocation's tasks, selected by `TaskName` or `AllTasks`",
    body: RESTART,
    returns: ZERO_INDEX,
    access: "delegated",
    async handle(request) {
      const message = "AllocRestartRequest";
      const body = await optionalBody(request);
      const args = { task: stringField(message, body, "TaskName"), all: boolField(message, body, "AllTasks") };
      await whole(open(request, { method: "alloc.restart", alloc: request.id, args, body }));
      return DONE;
    },
  },
  {
    route: "PUT|POST /v1/client/allocation/{id}/signal",
    name: "allocations.signal",
    summary: "Send `Signal` to an allocation's `Task`",
    body: SIGNAL,
    returns: ZERO_INDEX,
    access: "delegated",
    async handle(request) {
      const message = "AllocSignalRequest";
      const body = await signalBody(request);
      const args = { signal: stringField(message, body, "Signal"), task: stringField(message, body, "Task") };
      await whole(open(request, { method: "alloc.signal", alloc: request.id, args, body }));
      return DONE;
    },
  },
  {
    route: `${ANY_WRITE} /v1/client/allocation/{id}/gc`,
    name: "allocations.garbageCollect",
    summary: "Garbage collect a terminal allocation on its node",
    returns: {},
    access: "delegated",
    handle: (request) => nothing(request, { method: "alloc.gc", alloc: request.id }),
  },
  {
    route: "GET|PUT|POST /v1/client/allocation/{id}/pause",
    summary: "Pause a task: a Nomad Enterprise feature, always refused",
    params: TASK,
    returns: false,
    access: "delegated",
    handle: (request) => askJson(request, { method: "alloc.pause", alloc: request.id }),
  },
  refusing(`${ANY} /v1/client/allocation/{id}`, "not-found", "resource not found"),
];

/** The ID of the node that the request names. Defaults to this agent's own node. */
function nodeOf(request: RouteRequest, body?: Fields): string {
  const asked =
    request.params.node_id || (body === undefined ? "" : stringField("NodeMetaApplyRequest", body, "NodeID"));
  const node = asked || request.deps.nodeId();
  if (node === "") throw new SteppeError("invalid", "No local Node and node_id not provided");
  return node;
}

/** Nomad's responses to these routes have an `Index` field that is always 0. */
const DONE = json({ Index: 0 });

async function setMetadata(request: RouteRequest): Promise<HttpReply> {
  const message = "NodeMetaApplyRequest";
  const body = await optionalBody(request);
  const given = objectField(message, body, "Meta");
  const removed = Object.entries(given).filter(([, value]) => value === null);
  const kept = mapField(
    message,
    { Meta: Object.fromEntries(Object.entries(given).filter(([, value]) => value !== null)) },
    "Meta",
  );
  const meta = { ...kept, ...Object.fromEntries(removed) };
  if (Object.keys(meta).length === 0) throw new SteppeError("invalid", "missing required Meta object");
  return askJson(request, { method: "node.set-metadata", node: nodeOf(request, body), args: { meta }, body });
}

/** The body is required, because it names the signal to send. */
async function signalBody(request: RouteRequest): Promise<Fields> {
  try {
    return await requiredBody(request);
  } catch (error) {
    if (!(error instanceof SteppeError) || error.code !== "invalid") throw error;
    throw new SteppeError("invalid", `Failed to decode body: ${error.message}`, { cause: error });
  }
}

async function nothing(request: RouteRequest, call: NodeCall): Promise<HttpReply> {
  await whole(open(request, call));
  return EMPTY;
}

export async function askJson(request: RouteRequest, call: NodeCall): Promise<HttpReply> {
  return { body: (await whole(open(request, call))).toString("utf8") };
}

export function stream(request: RouteRequest, call: NodeCall): AsyncGenerator<Uint8Array, void> {
  request.mayBlock();
  return open(request, call);
}

function open(
  request: RouteRequest,
  { method, node = "", alloc = "", args = {}, body = {} }: NodeCall,
): AsyncGenerator<Uint8Array, void> {
  const Query = readOptions(request, { message: "QueryOptions", fields: body });
  const names = { CallID: randomUUID(), NodeID: node, AllocID: alloc };
  const message = { Query, ...names, Method: method, Arguments: JSON.stringify(args), Local: false };
  return dataOf(request.deps.services.clientCalls.open(message, request));
}
