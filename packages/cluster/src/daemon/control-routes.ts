// The routes of the control API. The server and the OpenAPI document both read this table.
import type { IncomingMessage, ServerResponse } from "node:http";
import { finished } from "node:stream/promises";
import { STEPPE_VERSION } from "@steppe/model/version";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import type { Operation } from "../faults/operations.ts";
import { parseOperation, readOperation } from "../faults/read-operation.ts";
import { reserveEntry } from "../folder/manifest.ts";
import type { Identity } from "../host/identity.ts";
import type { ChaosLock } from "./chaos-lock.ts";
import type { Controls } from "./controls.ts";
import { openApiDocument, type RouteDescription } from "./openapi/document.ts";
import { BOOLEAN, described, INTEGER, listOf, object, optional, ref, STRING } from "./openapi/json-schema.ts";

const BODY_MAX = 64 * 1024;
const OUTPUT_LINES_MAX = 10_000;
const JSON_TYPE = "application/json";

export interface Served {
  readonly controls: Controls;
  readonly lock: ChaosLock;
  readonly down: () => void;
  readonly caller: Identity | undefined;
}

interface Exchange<Query extends string = never> extends Served {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly query: Readonly<Partial<Record<Query, string>>>;
}

interface Route<Query extends string = string> extends RouteDescription<Query> {
  /** Returns the response body. The result is ignored if the handler has already sent a response. */
  handle(exchange: Exchange<NoInfer<Query>>): unknown;
}

/** Infers `Query`, so that the compiler lets a handler read only the query parameters that its route declares. */
function route<Query extends string = never>(declaration: Route<Query>): Route {
  return declaration as Route;
}

export const ROUTES: Readonly<Record<string, Route>> = {
  "GET /v1/cluster": route({
    id: "getCluster",
    summary: "Show the cluster's processes, leaders and active faults.",
    query: { leaders: optional(described("With false, no server is asked for its leader.", BOOLEAN)) },
    returns: { [JSON_TYPE]: ref("ClusterStatus") },
    handle: ({ controls, query }) => controls.status({ leaders: query.leaders !== "false" }),
  }),
  "POST /v1/operations": route({
    id: "applyOperation",
    summary: "Inject or undo a fault, and report its effects. An operation that is rejected changes nothing.",
    query: {
      observe: optional(
        described("With false, the response has only the fault and the damage, and no report.", BOOLEAN),
      ),
      check: optional(described("Apply nothing, and only check that the cluster supports the operation.", BOOLEAN)),
      run: optional(described("The name of the chaos run that holds the lock. The fault ends with the lock.", STRING)),
    },
    body: {
      "text/plain": { ...described("What follows `steppe cluster`.", STRING), examples: ["partition eu -from us"] },
      [JSON_TYPE]: ref("Operation"),
    },
    returns: { [JSON_TYPE]: { anyOf: [ref("ClusterEvent"), ref("Performed")] } },
    handle: operate,
  }),
  "POST /v1/simultaneous-operations": route({
    id: "applySimultaneousOperations",
    summary:
      "Inject several faults of one kind at one instant, without a report: crash, power-loss, freeze, kill, pause, or stop of Compose services.",
    query: {
      run: optional(described("The name of the chaos run that holds the lock. The faults end with the lock.", STRING)),
    },
    body: { [JSON_TYPE]: listOf(ref("Operation")) },
    returns: { [JSON_TYPE]: listOf(ref("Performed")) },
    handle: operateTogether,
  }),
  "GET /v1/events": route({
    id: "listEvents",
    summary: "List the reports of past operations. With `Accept: text/event-stream`, also stream new ones.",
    query: {
      after: optional(described("Only the reports with a higher ID.", INTEGER)),
    },
    returns: {
      [JSON_TYPE]: listOf(ref("ClusterEvent")),
      "text/event-stream": described("The data of each event is a ClusterEvent in JSON.", STRING),
    },
    handle: events,
  }),
  "GET /v1/allocations": route({
    id: "listLiveAllocations",
    summary: "List the IDs of the allocations with a running task, according to the operating system or Docker.",
    query: { region: described("The region's name.", STRING) },
    returns: { [JSON_TYPE]: listOf(STRING) },
    handle: ({ controls, query }) => controls.cluster.liveAllocations(query.region ?? ""),
  }),
  "GET /v1/compose-containers": route({
    id: "listComposeContainers",
    summary: "List the containers of the Compose services, including any that are down.",
    returns: { [JSON_TYPE]: listOf(ref("ComposeContainer")) },
    handle: ({ controls }) => controls.cluster.composeContainers(),
  }),
  "GET /v1/compose-output": route({
    id: "getComposeOutput",
    summary: "Get the last lines that a container of a Compose service wrote to stdout and stderr, even if it is down.",
    query: {
      container: described("A name from /v1/compose-containers.", STRING),
      lines: optional(described(`How many, from 1 to ${OUTPUT_LINES_MAX}. Default: 200.`, INTEGER)),
    },
    returns: { [JSON_TYPE]: object({ output: STRING }) },
    handle: composeOutput,
  }),
  "GET /v1/command": route({
    id: "getCommand",
    summary: "Get the start of a command line that runs a program on the network of a cluster of processes.",
    query: { in: optional(described("A node, or a region for its first node. Default: outside all faults.", STRING)) },
    returns: { [JSON_TYPE]: listOf(STRING) },
    handle: ({ controls, query }) => controls.cluster.commandIn(query.in || undefined),
  }),
  "GET /v1/ledger": route({
    id: "checkLedger",
    summary: "Check every write that the regions have acknowledged.",
    query: { since: optional(described("Only the writes from this time on, in ISO 8601.", STRING)) },
    returns: { [JSON_TYPE]: ref("LedgerSummary") },
    handle: ({ controls, query }) => controls.cluster.ledger.check({ since: query.since }),
  }),
  "POST /v1/ledger/writer": route({
    id: "sendTestWrites",
    summary: "Send test writes to every region until the request body ends.",
    query: { pause: optional(described("The milliseconds between the writes to a server. Default: 40.", INTEGER)) },
    handle: writeWhileOpen,
  }),
  "POST /v1/chaos-lock": route({
    id: "lockForChaosRun",
    summary: "Reserve the cluster for one chaos run until the connection closes. Another caller gets 409.",
    query: {
      run: optional(described("A unique name. The faults that are applied with it end with the lock.", STRING)),
    },
    handle: lockWhileOpen,
  }),
  "POST /v1/logs": route({
    id: "saveLogs",
    summary: "Collect the logs of all processes and tasks in a directory, which is deleted with the cluster.",
    returns: { [JSON_TYPE]: object({ folder: STRING }) },
    async handle({ controls: { cluster } }) {
      const folder = reserveEntry(cluster.folder, "saved.logs");
      removeTreeSync(folder);
      await cluster.saveLogs(folder);
      return { folder };
    },
  }),
  "POST /v1/reset": route({
    id: "resetCluster",
    summary: "Undo all faults, delete all that was created through the API, and restore the settings of the start.",
    query: { run: optional(described("The name of the run that holds the lock, if it is held.", STRING)) },
    returns: { [JSON_TYPE]: object({}) },
    handle: ({ lock, query }) => lock.reset(query.run).then(() => ({})),
  }),
  "POST /v1/down": route({
    id: "deleteCluster",
    summary: "Stop the cluster and delete its data, after the response.",
    returns: { [JSON_TYPE]: object({}) },
    handle({ response, down }) {
      response.once("close", down);
      return {};
    },
  }),
  "GET /v1/openapi.json": route({
    id: "getOpenApiDocument",
    summary: "Get this document.",
    returns: { [JSON_TYPE]: { type: "object" } },
    handle: ({ request }): object => openApiDocument(ROUTES, STEPPE_VERSION, `http://${request.headers.host}`),
  }),
};

async function operate({ controls, lock, request, query }: Exchange<"observe" | "check" | "run">): Promise<object> {
  const operation = operationIn(await bodyOf(request));
  if (query.check !== undefined && query.check !== "false") {
    controls.cluster.check(operation);
    return {};
  }
  return await lock.track(query.run, [operation], async () =>
    query.observe === "false" ? await controls.cluster.perform(operation) : await controls.perform(operation),
  );
}

async function operateTogether({ controls, lock, request, query }: Exchange<"run">): Promise<object> {
  const list = jsonIn(await bodyOf(request));
  if (!Array.isArray(list) || list.length === 0)
    throw new Error("the request body must be a list of one or more operations");
  const operations = list.map((it) => readOperation(it));
  return await lock.track(query.run, operations, () => controls.cluster.performTogether(operations));
}

/** Detects JSON or text from the body itself, because `curl -d` and Python's urllib label every body as a form. */
function operationIn(body: string): Operation {
  if (!/^\s*["{[]/.test(body)) return parseOperation(body);
  const value = jsonIn(body);
  return typeof value === "string" ? parseOperation(value) : readOperation(value);
}

function jsonIn(body: string): unknown {
  try {
    return JSON.parse(body);
  } catch (cause) {
    throw new Error(`the request body is not valid JSON: ${(cause as Error).message}`, { cause });
  }
}

async function composeOutput({ controls, query }: Exchange<"container" | "lines">): Promise<object> {
  const { container, lines = "200" } = query;
  if (!container) throw new Error("container is required: GET /v1/compose-containers lists the names");
  if (!/^[1-9]\d*$/.test(lines) || Number(lines) > OUTPUT_LINES_MAX)
    throw new Error(`lines must be a whole number from 1 to ${OUTPUT_LINES_MAX}, got ${JSON.stringify(lines)}`);
  return { output: await controls.cluster.composeOutput(container, Number(lines)) };
}

/** Sends test writes until the request ends, so that the writes stop if the caller dies. */
async function writeWhileOpen({ controls, request, response, query }: Exchange<"pause">): Promise<void> {
  const { pause } = query;
  if (pause !== undefined && !/^\d{1,9}$/.test(pause))
    throw new Error(`pause must be a whole number of milliseconds, got ${JSON.stringify(pause)}`);
  const writing = controls.cluster.ledger.startWriting({ pauseMs: pause === undefined ? undefined : Number(pause) });
  response.flushHeaders();
  await finished(request.resume()).finally(() => writing.stop());
  response.end();
}

/** Locks out other chaos runs until the connection closes, so that a killed run releases the lock. */
async function lockWhileOpen({ lock, response, query }: Exchange<"run">): Promise<void> {
  const closed = finished(response).catch(() => undefined);
  if (await lock.acquire(query.run, closed)) response.flushHeaders();
  else reply(response, 409, { error: "another chaos run is using this cluster" });
}

function events({ controls, request, response, query }: Exchange<"after">): unknown {
  const past = controls.events.filter(({ id }) => id > Number(query.after ?? 0));
  if (request.headers.accept !== "text/event-stream") return past;
  response.writeHead(200, { "content-type": "text/event-stream", "cache-control": "no-store" });
  // The first event may take long, and the client should know that it is connected.
  response.flushHeaders();
  const send = (event: object) => response.write(`data: ${JSON.stringify(event)}\n\n`);
  for (const event of past) send(event);
  return response.once("close", controls.onEvent(send));
}

async function bodyOf(request: IncomingMessage): Promise<string> {
  let text = "";
  for await (const chunk of request.setEncoding("utf8")) {
    text += chunk;
    if (text.length > BODY_MAX) throw new Error(`the request body exceeds ${BODY_MAX / 1024} KiB`);
  }
  return text;
}

export function reply(response: ServerResponse, status: number, body: unknown): void {
  response.writeHead(status, { "content-type": JSON_TYPE }).end(`${JSON.stringify(body)}\n`);
}
