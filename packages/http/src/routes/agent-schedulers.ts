import { requiredBody } from "@steppe/api";
import { formatTime, SteppeError } from "@steppe/model";
import type { HttpExchange } from "../http-exchange.ts";
import type { ServerControls } from "../needs.ts";
import { fixed, needing, put, type Resource } from "../resource.ts";

export const agentSchedulerResources: readonly Resource[] = [
  fixed("/v1/agent/schedulers", { GET: needing("agent", ["read"], schedulers) }),
  fixed("/v1/agent/schedulers/config", {
    GET: needing("agent", ["read"], configuration),
    ...put(needing("agent", ["write"], configure)),
  }),
];

/** What Nomad lists for its garbage collection, which here is a duty of the leader and no scheduler. */
const CORE = "_core";

function schedulers(exchange: HttpExchange): void | Promise<void> {
  const server = serverOf(exchange);
  const enabled_schedulers = [CORE, ...server.schedulers().types];
  const schedulers = server.schedulerWorkers().map(({ name, startedNs, isBusy }) => ({
    id: name,
    enabled_schedulers,
    started: formatTime(startedNs),
    status: "Started",
    workload_status: isBusy ? "Scheduling" : "WaitingToDequeue",
  }));
  return exchange.json(JSON.stringify({ server_id: server.id, schedulers }));
}

function configuration(exchange: HttpExchange): void | Promise<void> {
  return answer(exchange, serverOf(exchange));
}

async function configure(exchange: HttpExchange): Promise<void> {
  const server = serverOf(exchange);
  const { num_schedulers: count, enabled_schedulers: listed } = await requiredBody(exchange);
  if (typeof count !== "number" || !Array.isArray(listed) || !listed.every((it) => typeof it === "string")) {
    const text = "Invalid request: num_schedulers must be a number and enabled_schedulers a list of names";
    throw new SteppeError("invalid", text);
  }
  await server.setSchedulers({ count, types: listed.filter((it) => it !== CORE) });
  return answer(exchange, server);
}

function answer(exchange: HttpExchange, server: ServerControls): void | Promise<void> {
  const { count, types } = server.schedulers();
  const body = { server_id: server.id, num_schedulers: count, enabled_schedulers: [CORE, ...types] };
  return exchange.json(JSON.stringify(body));
}

function serverOf(exchange: HttpExchange): ServerControls {
  const server = exchange.needs.controls.server();
  if (server === undefined) throw new SteppeError("invalid", "only servers have schedulers");
  return server;
}
