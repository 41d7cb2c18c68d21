// Runs commands in tasks, over websockets that carry the API's JSON messages in both directions.

import { randomUUID } from "node:crypto";
import { parseBool, targetOf, textReply } from "@steppe/api";
import { type Call, messageOf, SteppeError } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import type { WebSocket } from "ws";
import type { Route, RouteRequest } from "../route.ts";
import { TerminalInput } from "./terminal-input.ts";
import { sendInput } from "./terminal-sending.ts";

/** The websocket close code for an error is this base plus the HTTP status. */
const CLOSE_BASE = 4000;

/** The call to send to the node agent. */
export interface NodeRequest {
  readonly AllocID: string;
  readonly Method: "alloc.exec" | "alloc.action";
  readonly Arguments: object;
}

/** Throws `SteppeError` for invalid parameters. */
type TerminalRequest = (request: RouteRequest, query: QueryOptions, call: Call) => NodeRequest | Promise<NodeRequest>;

/** The handlers of a route that serves only websockets. */
export function terminal(asked: TerminalRequest): Pick<Route, "handle" | "websocket"> {
  return {
    handle: () =>
      textReply(400, "failed to upgrade connection: websocket: the client is not using the websocket protocol"),
    websocket: (socket, request) => void serve(socket, asked, request),
  };
}

/** Never rejects. */
async function serve(socket: WebSocket, asked: TerminalRequest, asking: RouteRequest): Promise<void> {
  const leaving = new AbortController();
  socket.once("close", () => leaving.abort());
  // A socket error ends the connection, so it is treated like a close.
  socket.on("error", () => leaving.abort());
  const { signal } = leaving;
  const call: Call = { signal, timeoutMs: asking.timeoutMs };
  const input = new TerminalInput(socket, asking.deps.clock, signal);
  try {
    const token = parseBool(asking.params.ws_handshake ?? "") === true ? tokenOf(await input.handshake()) : "";
    await pass(socket, input, asked, asking, token, call);
    socket.close(1000);
  } catch (error) {
    // A send fails as soon as the client has begun to close, which is before the signal aborts.
    if (signal.aborted || socket.readyState !== socket.OPEN) return;
    const status = error instanceof SteppeError ? (STATUS[error.code] ?? 500) : 500;
    if (!(error instanceof SteppeError)) asking.deps.logger.warn({ err: error }, "exec failed");
    // The websocket protocol limits a close reason to 123 bytes, and clients reject a partial character.
    const message = messageOf(error);
    const { read } = new TextEncoder().encodeInto(message, new Uint8Array(120));
    socket.close(CLOSE_BASE + status, message.slice(0, read));
  } finally {
    input.discard();
  }
}

async function pass(
  socket: WebSocket,
  input: TerminalInput,
  asked: TerminalRequest,
  asking: RouteRequest,
  token: string,
  call: Call,
): Promise<void> {
  const target = targetOf(asking);
  const Query = { ...QueryOptions.create(), ...target, AuthToken: token || target.AuthToken };
  const { clientCalls } = asking.deps.services;
  const { AllocID, Method, Arguments } = await asked(asking, Query, call);
  const CallID = randomUUID();
  const names = { CallID, NodeID: "", AllocID };
  const request = {
    Query,
    ...names,
    Method,
    Arguments: JSON.stringify({ ...Arguments, acknowledge: true, numbered: true }),
    Local: false,
  };
  let hasStarted = false;
  for await (const { Data } of clientCalls.open(request, call)) {
    if (hasStarted) {
      if (Data.length > 0 && !input.takeAcknowledgement(Data)) await send(socket, Data);
      continue;
    }
    // The node agent's first frame confirms the start. Earlier input would have no receiver.
    hasStarted = true;
    const deliver = (Data: Uint8Array) => clientCalls.input({ Query, CallID, NodeID: "", Local: false, Data }, call);
    sendInput(input, deliver, asking.deps, call.signal).catch((error: unknown) => {
      if (!call.signal.aborted) asking.deps.logger.warn({ err: error }, "failed to forward exec input");
      socket.terminate();
    });
  }
}

const STATUS: Readonly<Partial<Record<string, number>>> = { invalid: 400, "not-found": 404, "permission-denied": 403 };

/** Extracts the token from the first message of a client that set `ws_handshake`. */
function tokenOf(message: Uint8Array): string {
  const value = readJson(Buffer.from(message).toString("utf8")) as
    | { version?: unknown; auth_token?: unknown }
    | undefined;
  if (value?.version !== 1) throw new SteppeError("invalid", `unexpected handshake value: ${String(value?.version)}`);
  return typeof value.auth_token === "string" ? value.auth_token : "";
}

export function readJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

function send(socket: WebSocket, data: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    // Each chunk is a whole message, because the node agent's messages are too small to be split in transit.
    socket.send(Buffer.from(data).toString("utf8"), (error) => (error ? reject(error) : resolve()));
  });
}
