// The websocket routes: `exec` runs any command in a task, and `action` runs a command that the job defines.

import { type Params, parseBool } from "@steppe/api";
import { type Call, own, quote, SteppeError } from "@steppe/model";
import { JobAllocationsRequest, type QueryOptions } from "@steppe/proto";
import type { RouteRequest } from "../route.ts";
import type { AgentRoute } from "./access.ts";
import { TASK } from "./client.ts";
import { type NodeRequest, readJson, terminal } from "./terminal-calls.ts";

const TERMINAL = {
  ...TASK,
  tty: ["bool", "Allocate a pseudo-terminal for the command."],
  ws_handshake: ["bool", "Read the ACL token from the first WebSocket message."],
} as const;

export const terminalRoutes: readonly AgentRoute[] = [
  {
    route: "GET /v1/client/allocation/{id}/exec",
    summary: "Run a command in a task, over a WebSocket",
    params: { command: "The command and its arguments, as a JSON array of strings.", ...TERMINAL },
    returns: { status: 101 },
    access: "delegated",
    ...terminal(exec),
  },
  {
    route: "GET /v1/job/{id}/action",
    summary: "Run a job action in a task, over a WebSocket with the same messages as exec",
    params: {
      action: "Name of the action.",
      group: "Task group to pick an allocation from, if `allocID` is not given.",
      allocID: "ID of the allocation. Defaults to any running allocation.",
      ...TERMINAL,
    },
    returns: { status: 101 },
    access: "delegated",
    ...terminal(action),
  },
];

function exec({ id: AllocID, params }: RouteRequest): NodeRequest {
  const Arguments = { task: params.task ?? "", command: commandOf(params), tty: ttyOf(params) };
  return { AllocID, Method: "alloc.exec", Arguments };
}

async function action({ id: job, params, deps }: RouteRequest, Query: QueryOptions, call: Call): Promise<NodeRequest> {
  const { action: name = "", task = "", group = "" } = params;
  if (name === "") throw new SteppeError("invalid", "action name is required");
  if (task === "") throw new SteppeError("invalid", "task name is required");
  const Arguments = { job, task, action: name, tty: ttyOf(params) };
  if (params.allocID !== undefined && params.allocID !== "") {
    return { AllocID: params.allocID, Method: "alloc.action", Arguments };
  }
  // Without `allocID`, pick any allocation in which the task is running.
  const request = { ...JobAllocationsRequest.create(), Query, JobID: job };
  const { Allocations } = await deps.services.jobs.allocations(request, call);
  const running = Allocations.find(
    (it) => (group === "" || it.TaskGroup === group) && own(it.TaskStates, task)?.State === "running",
  );
  if (running === undefined) {
    throw new SteppeError("not-found", `no running allocation of job ${quote(job)} has task ${quote(task)}`);
  }
  return { AllocID: running.ID, Method: "alloc.action", Arguments };
}

function commandOf(params: Params): string[] {
  const command = readJson(params.command ?? "");
  if (Array.isArray(command) && command.every((word) => typeof word === "string")) return command;
  throw new SteppeError("invalid", "failed to marshal command into json: command must be a list of strings");
}

function ttyOf(params: Params): boolean {
  const text = params.tty ?? "";
  const tty = text === "" ? false : parseBool(text);
  if (tty === undefined) throw new SteppeError("invalid", `tty value is not a boolean: ${JSON.stringify(text)}`);
  return tty;
}
