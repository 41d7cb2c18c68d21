// Routes for debugging a running agent: its log, profiles and host information.

import { randomUUID } from "node:crypto";
import { type HttpReply, parseBool, readOptions, textReply } from "@steppe/api";
import { untilAborted, within } from "@steppe/concurrency";
import { type Clock, own, SteppeError } from "@steppe/model";
import { type AgentArguments, answerOfAgent } from "../agent-answers.ts";
import type { LogLevel } from "../deps.ts";
import { dataOf, whole } from "../reply/chunks.ts";
import { EMPTY, type RouteRequest } from "../route.ts";
import { type AgentRoute, requires } from "./access.ts";
import { HOST } from "./agent-shapes.ts";
import { FRAMES } from "./client-shapes.ts";

const AGENT = {
  node_id: "ID of the node whose agent to query.",
  server_id: "Server to query: its name, its ID or `leader`.",
};

export const agentDebugRoutes: readonly AgentRoute[] = [
  {
    route: "GET /v1/agent/monitor",
    name: "agent.monitor",
    summary: "Stream an agent's log",
    params: {
      log_level: "Log level, from TRACE to ERROR. Defaults to INFO.",
      log_json: ["bool", "Format log lines as JSON."],
      plain: ["bool", "Return plain text instead of JSON frames."],
      ...AGENT,
    },
    returns: FRAMES,
    access: requires("agent", "read"),
    handle: monitor,
  },
  {
    route: "GET /v1/agent/host",
    name: "agent.host",
    summary: "Read information about an agent's host; debugging must be enabled",
    params: AGENT,
    returns: { json: HOST },
    access: requires("agent", "read"),
    handle: async (request) => ({ body: await textOf(askAgent(request, { method: "agent.host", args: {} })) }),
  },
  {
    route: "PUT|POST /v1/agent/reload",
    isSteppeOnly: true,
    name: "agent.reload",
    summary: "Reload this agent's configuration",
    returns: {},
    access: requires("agent", "write"),
    async handle(request) {
      await request.deps.controls.reload();
      return EMPTY;
    },
  },
  {
    route: "GET /v1/agent/pprof/{id}",
    name: "agent.profile",
    summary: "Read a runtime profile (profile, heap or cmdline); debugging must be enabled",
    params: { seconds: ["int64", "Duration of the CPU profile, in seconds."] },
    returns: { json: "struct", raw: ["text/plain"], isStream: true },
    access: requires("agent", "write"),
    handle: profile,
  },
];

const LEVELS: Readonly<Record<string, LogLevel>> = {
  TRACE: "trace",
  DEBUG: "debug",
  INFO: "info",
  WARN: "warn",
  ERROR: "error",
};

/** As in Nomad, a quiet log has the frame `{}` this often, which keeps a proxy from closing the connection. */
const HEARTBEAT_MS = 1_000;
const IDLE = new Error("the log is idle");

/** Profiles are kept short, because profiling slows the process down. */
const PROFILE_SECONDS_MAX = 300;

/** Streams the log in the base64 JSON frames that Nomad's clients expect, or as text with `plain`. */
function monitor(request: RouteRequest): HttpReply {
  const { params } = request;
  const asked = params.log_level || "INFO";
  const level = own(LEVELS, asked.toUpperCase());
  if (level === undefined) throw new SteppeError("invalid", `Unknown log level: ${asked}`);
  const isJson = flag(request, "log_json", "Unknown option for log json");
  const isPlain = flag(request, "plain", "Unknown option for plain");
  flag(request, "log_include_location", "Unknown option for log_include_location");
  request.mayBlock();
  const chunks = askAgent(request, { method: "agent.monitor", args: { level, json: isJson } });
  return isPlain ? { type: "text/plain", body: chunks } : { body: inFrames(chunks, request.deps.clock) };
}

/** Frames follow each other without a separator, because Nomad's web UI fails on a line break between them. */
async function* inFrames(log: AsyncIterable<Uint8Array>, clock: Clock): AsyncGenerator<Uint8Array, void> {
  const chunks = log[Symbol.asyncIterator]();
  try {
    // The first chunk is empty. An error in its place becomes the response's status.
    for (let next = Promise.resolve(await chunks.next()); ; ) {
      const result = await within(
        clock,
        HEARTBEAT_MS,
        () => IDLE,
        (late) => untilAborted(next, late),
      );
      if (result?.done) return;
      const frame = result && { Data: Buffer.from(result.value).toString("base64") };
      yield Buffer.from(frame?.Data === "" ? "" : JSON.stringify(frame ?? {}));
      if (result) next = chunks.next();
    }
  } finally {
    // Not awaited: it waits for the next line, or for the request's end.
    chunks.return?.().catch(() => undefined);
  }
}

/** Serves `profile` (CPU) and `heap` (allocations), each sampled for `seconds`, and `cmdline`. */
async function profile(request: RouteRequest): Promise<HttpReply> {
  const name = request.id;
  if (name === "cmdline") {
    const text = await textOf(askAgent(request, { method: "agent.cmdline", args: {} }));
    return textReply(200, text);
  }
  const kind = name === "profile" ? "cpu" : name === "heap" || name === "allocs" ? "heap" : undefined;
  if (kind === undefined) return textReply(404, `Unknown profile: ${name}`);
  const given = Number(request.params.seconds ?? "1");
  // As in Nomad, an invalid number falls back to the default.
  const seconds = Number.isInteger(given) && given > 0 ? Math.min(given, PROFILE_SECONDS_MAX) : 1;
  request.mayBlock();
  const text = await textOf(askAgent(request, { method: "agent.profile", args: { kind, seconds } }));
  const file = kind === "cpu" ? "cpu.cpuprofile" : "heap.heapprofile";
  return { type: "application/json", headers: { "Content-Disposition": `attachment; filename="${file}"` }, body: text };
}

async function textOf(chunks: AsyncIterable<Uint8Array>): Promise<string> {
  return (await whole(chunks)).toString("utf8");
}

function flag({ params }: RouteRequest, name: string, refusal: string): boolean {
  const text = own(params, name) ?? "";
  if (text === "") return false;
  const value = parseBool(text);
  if (value !== undefined) return value;
  throw new SteppeError("invalid", `${refusal}: strconv.ParseBool: parsing ${JSON.stringify(text)}: invalid syntax`);
}

interface AgentCall {
  /** A method that `answerOfAgent` implements, such as `agent.host`. */
  readonly method: string;
  readonly args: AgentArguments;
}

/** Calls the agent that the parameters `node_id`, `server_id` and `region` select, by default this one. */
function askAgent(request: RouteRequest, { method, args }: AgentCall): AsyncIterable<Uint8Array> {
  const { params, deps } = request;
  const { node_id: node = "", server_id: server = "" } = params;
  if (node !== "" && server !== "") {
    throw new SteppeError("invalid", "Cannot target node and server simultaneously");
  }
  const Query = readOptions(request);
  const isNear = Query.Region === "" || Query.Region === deps.region;
  if (isNear && isOwn(request, node, server)) {
    return answerOfAgent(deps.controls, method, args, request.signal);
  }
  const { services } = deps;
  const message = { Query, Method: method, Arguments: JSON.stringify(args), Local: false };
  if (node === "") return dataOf(services.serverCalls.open({ ...message, Server: server }, request));
  return dataOf(services.clientCalls.open({ ...message, CallID: randomUUID(), NodeID: node, AllocID: "" }, request));
}

function isOwn({ deps }: RouteRequest, node: string, server: string): boolean {
  const { controls, name } = deps;
  if (node !== "") return node === controls.client()?.nodeId;
  return server === "" || server === name || server === controls.server()?.id;
}
