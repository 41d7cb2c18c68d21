import { type HttpReply, requiredBody } from "@steppe/api";
import { formatTime, SteppeError } from "@steppe/model";
import type { ServerControls } from "../deps.ts";
import { json, type RouteRequest } from "../route.ts";
import { type AgentRoute, requires } from "./access.ts";
import { SCHEDULER_SETTINGS, SCHEDULERS } from "./agent-shapes.ts";

/** Nomad's garbage collection scheduler. It is listed only for compatibility: in Steppe, GC is a duty of the leader. */
const CORE = "_core";

export const agentSchedulerRoutes: readonly AgentRoute[] = [
  {
    route: "GET /v1/agent/schedulers",
    name: "agent.schedulers",
    summary: "List this server's scheduler workers",
    returns: { json: SCHEDULERS },
    access: requires("agent", "read"),
    handle(request) {
      const server = serverOf(request);
      const enabled_schedulers = [CORE, ...server.schedulers().types];
      const schedulers = server.schedulerWorkers().map(({ name, startedNs, isBusy }) => ({
        id: name,
        enabled_schedulers,
        started: formatTime(startedNs),
        status: "Started",
        workload_status: isBusy ? "Scheduling" : "WaitingToDequeue",
      }));
      return json({ server_id: server.id, schedulers });
    },
  },
  {
    route: "GET /v1/agent/schedulers/config",
    name: "agent.schedulerConfig",
    summary: "Read the number and types of this server's schedulers",
    returns: { json: SCHEDULER_SETTINGS },
    access: requires("agent", "read"),
    handle: (request) => configuration(serverOf(request)),
  },
  {
    route: "PUT|POST /v1/agent/schedulers/config",
    name: "agent.setSchedulerConfig",
    summary: "Set the number and types of this server's schedulers",
    body: SCHEDULER_SETTINGS,
    returns: { json: SCHEDULER_SETTINGS },
    access: requires("agent", "write"),
    async handle(request) {
      const server = serverOf(request);
      const { num_schedulers: count, enabled_schedulers: listed } = await requiredBody(request);
      if (typeof count !== "number" || !Array.isArray(listed) || !listed.every((it) => typeof it === "string")) {
        const text = "Invalid request: num_schedulers must be a number and enabled_schedulers a list of names";
        throw new SteppeError("invalid", text);
      }
      await server.setSchedulers({ count, types: listed.filter((it) => it !== CORE) });
      return configuration(server);
    },
  },
];

function configuration(server: ServerControls): HttpReply {
  const { count, types } = server.schedulers();
  const body = { server_id: server.id, num_schedulers: count, enabled_schedulers: [CORE, ...types] };
  return json(body);
}

function serverOf(request: RouteRequest): ServerControls {
  const server = request.deps.controls.server();
  if (server === undefined) throw new SteppeError("invalid", "only servers have schedulers");
  return server;
}
