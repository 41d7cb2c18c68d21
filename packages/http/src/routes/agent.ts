import { authToken, type HttpReply, textReply } from "@steppe/api";
import type { Member } from "@steppe/proto";
import type { AgentHealth, PartHealth } from "../deps.ts";
import { json, type RouteRequest } from "../route.ts";
import { type AgentRoute, requires } from "./access.ts";
import { HEALTH, MEMBERS, SELF } from "./agent-shapes.ts";

export const agentRoutes: readonly AgentRoute[] = [
  {
    route: "GET /v1/agent/self",
    name: "agent.self",
    summary: "Read this agent's configuration, membership and statistics",
    returns: { json: SELF },
    access: requires("agent", "read"),
    handle: ({ deps }) => json(deps.agent.self()),
  },
  {
    route: "GET /v1/agent/members",
    name: "agent.members",
    summary: "List the servers of all regions",
    returns: { json: MEMBERS },
    access: requires("node", "read"),
    async handle(request) {
      const { deps } = request;
      await deps.learnMembers(request);
      return json({
        ServerName: deps.name,
        ServerRegion: deps.region,
        ServerDC: deps.datacenter,
        Members: deps.members().map(memberOf),
      });
    },
  },
  {
    route: "GET /v1/agent/health",
    name: "agent.health",
    summary: "Check this agent's health",
    params: { type: [{ values: ["server", "client"] }, "Role to check."] },
    returns: { json: HEALTH },
    access: "public",
    handle: health,
  },
];

// Serf protocol versions. Steppe does not use Serf, but Nomad's clients print these fields.
const PROTOCOLS = { ProtocolMin: 1, ProtocolMax: 5, ProtocolCur: 2, DelegateMin: 2, DelegateMax: 5, DelegateCur: 4 };

function memberOf(member: Member): object {
  const port = String(member.GrpcPort);
  const Tags = {
    ...member.Tags,
    role: "nomad",
    region: member.Region,
    dc: member.Datacenter,
    id: member.ID,
    rpc_addr: member.Address,
    port,
    build: member.Version,
    vsn: "1",
  };
  return { Name: member.Name, Addr: member.Address, Port: member.GrpcPort, Tags, Status: member.Status, ...PROTOCOLS };
}

/** Returns 200 if every requested role is healthy, otherwise 500. The body has the same format in both cases. */
async function health(request: RouteRequest): Promise<HttpReply> {
  const { type } = request.params;
  const { server, client } = await request.deps.agent.health();
  const shown: AgentHealth = {
    ...(client !== undefined && type !== "server" ? { client } : {}),
    ...(server !== undefined && type !== "client" ? { server: await shownHealth(server, request) } : {}),
  };
  const body = JSON.stringify(shown);
  const isWell = (shown.server?.ok ?? true) && (shown.client?.ok ?? true);
  return isWell ? { body } : textReply(500, body);
}

/** A health check must not wait long for a server that cannot check a token. */
const TOKEN_CHECK_MS = 1000;

/** A server's problems name servers, directories and log entries, which a caller without any permission is not told. */
async function shownHealth(health: PartHealth, { deps, headers, signal }: RouteRequest): Promise<PartHealth> {
  if (health.message === "ok" || health.message === "starting") return health;
  const maySee = await deps.access(authToken(headers), { signal, timeoutMs: TOKEN_CHECK_MS }).then(
    (access) => access?.allowsAnything ?? true,
    () => false,
  );
  if (maySee) return health;
  return {
    ok: health.ok,
    message: health.ok ? "ok" : "unhealthy; for the reason, send a token or read the agent's log",
  };
}
