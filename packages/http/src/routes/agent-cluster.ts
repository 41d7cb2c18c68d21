// Membership routes: join, force-leave, a node agent's server list, and the gossip keyring.

import { type HttpReply, type ObjectShape, parseBool, STRING_MAP, STRINGS } from "@steppe/api";
import { SteppeError } from "@steppe/model";
import type { ClientControls, ServerControls } from "../deps.ts";
import { EMPTY, json, type RouteRequest } from "../route.ts";
import { type AgentRoute, requires } from "./access.ts";
import { refusing } from "./without-backing.ts";

const NO_KEYRING = "keyring is empty: servers do not gossip, they talk over NATS and gRPC; see the nats and tls blocks";

const JOINED: ObjectShape = {
  fields: { num_joined: ["int64", "How many servers were joined."], error: ["string", "Why the others were not."] },
};

const GOSSIP_KEYS: ObjectShape = {
  fields: {
    Messages: [STRING_MAP, "Always empty."],
    Keys: [{ map: "int64" }, "Always empty."],
    NumNodes: ["int64", "The number of servers."],
  },
};

export const agentClusterRoutes: readonly AgentRoute[] = [
  {
    route: "PUT|POST /v1/agent/join",
    name: "agent.join",
    summary: "Join other servers",
    params: { address: [STRINGS, "Gossip or gRPC address of a server, as `host:port`. May be repeated."] },
    returns: { json: JOINED },
    async access(request) {
      if (!request.deps.controls.joinsWithoutToken?.()) await requires("agent", "write")(request);
    },
    async handle(request) {
      const { join } = request.deps.controls;
      if (join === undefined) throw new SteppeError("unserved", "Invalid method");
      const addresses = request.all("address");
      if (addresses.length === 0) throw new SteppeError("invalid", "missing address to join");
      const { joined, error } = await join(addresses);
      return json({ num_joined: joined, error });
    },
  },
  {
    route: "PUT|POST /v1/agent/force-leave",
    name: "agent.forceLeave",
    summary: "Mark a failed server as left",
    params: { node: "Member name of the server.", prune: ["bool", "Also remove the server from the member list."] },
    returns: {},
    access: requires("agent", "write"),
    async handle(request) {
      const server = serverOf(request);
      const { node = "", prune = "" } = request.params;
      if (node === "") throw new SteppeError("invalid", "missing node to force leave");
      const isPrune = prune === "" ? false : parseBool(prune);
      if (isPrune === undefined) throw new SteppeError("invalid", "invalid prune value");
      await server.forceLeave(node, isPrune);
      return EMPTY;
    },
  },
  {
    route: "GET /v1/agent/servers",
    name: "agent.servers",
    summary: "List the servers that this node agent knows",
    returns: { json: STRINGS },
    access: requires("agent", "read"),
    handle: (request) => json(clientOf(request).servers().toSorted()),
  },
  {
    route: "PUT|POST /v1/agent/servers",
    name: "agent.setServers",
    summary: "Replace this node agent's server list",
    params: { address: [STRINGS, "Server address as `host:port`. May be repeated."] },
    returns: {},
    access: requires("agent", "write"),
    handle(request) {
      const client = clientOf(request);
      const addresses = request.all("address");
      if (addresses.length === 0) throw new SteppeError("invalid", "missing server address");
      client.setServers(addresses);
      return EMPTY;
    },
  },
  // Two routes: the cross-origin check (plugins/admission.ts) counts a GET that shares its route with PUT as a write.
  ...["GET", "PUT|POST"].map((methods) => ({
    route: `${methods} /v1/agent/keyring/list`,
    summary: "List gossip keys: always empty",
    returns: { json: GOSSIP_KEYS },
    access: requires("agent", "write"),
    handle: keys,
  })),
  ...["install", "use", "remove"].map((action) =>
    refusing(`PUT|POST|DELETE /v1/agent/keyring/${action}`, "refused", NO_KEYRING),
  ),
];

/** Lists Nomad's gossip encryption keys. Steppe has no gossip keyring, so the list is empty. */
async function keys(request: RouteRequest): Promise<HttpReply> {
  await request.deps.learnMembers(request);
  return json({ Messages: {}, Keys: {}, NumNodes: request.deps.members().length });
}

/** Throws Nomad's error if this agent is not a server. */
function serverOf(request: RouteRequest): ServerControls {
  const server = request.deps.controls.server();
  if (server === undefined) throw new SteppeError("unserved", "Invalid method");
  return server;
}

function clientOf(request: RouteRequest): ClientControls {
  const client = request.deps.controls.client();
  if (client === undefined) throw new SteppeError("unserved", "Invalid method");
  return client;
}
