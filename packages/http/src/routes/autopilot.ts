import { type HttpReply, readOptions } from "@steppe/api";
import { formatTime } from "@steppe/model";
import { AutopilotConfiguration, type LogReplica, type Member, StatusRequest } from "@steppe/proto";
import { json, type RouteRequest } from "../route.ts";
import type { AgentRoute } from "./access.ts";

export const autopilotHealthRoute: AgentRoute = {
  route: "GET /v1/operator/autopilot/health",
  summary: "Whether the region's servers are well; 429 when not",
  access: "delegated",
  handle: health,
};

/** 429 when a server or a replica of the log is not well, with the same body. A server is well while the others hear of it. */
async function health(request: RouteRequest): Promise<HttpReply> {
  const { needs } = request;
  const Query = { ...readOptions(request), AllowStale: true };
  const { operator, status } = needs.services;
  const leader = (await status.leader(StatusRequest.create({ Region: Query.Region }), request)).Address;
  const [{ Replicas }, { Config }] = await Promise.all([
    operator.log({ Query }, request),
    operator.getAutopilotConfiguration({ Query }, request),
  ]);
  const config = Config ?? AutopilotConfiguration.create();
  const current = Replicas.filter((replica) => isCurrent(replica, config)).length;
  // Most of the log's replicas must be there for a write to be taken.
  const spareReplicas = current - (Math.floor(Replicas.length / 2) + 1);
  await needs.learnMembers(request);
  const members = needs.members().filter((it) => it.Region === (Query.Region || needs.region) && it.Status !== "left");
  const Servers = members.map((member) => serverHealth(member, leader));
  const well = Servers.filter(({ Healthy }) => Healthy).length;
  const Healthy = well === Servers.length && current === Replicas.length && leader !== "";
  const body = {
    Healthy,
    // Any one server that is well does all the work there is, as long as the log takes writes.
    FailureTolerance: Math.max(0, Math.min(well - 1, Replicas.length > 1 ? spareReplicas : well - 1)),
    Leader: Servers.find((it) => it.Leader)?.ID ?? "",
    Voters: Servers.map(({ ID }) => ID),
    Servers,
    ReadReplicas: null,
    RedundancyZones: null,
    LogReplicas: Replicas.map((replica) => ({ ...replica, Healthy: isCurrent(replica, config) })),
  };
  return { ...json(body), status: Healthy ? 200 : 429, type: "application/json" };
}

/** As autopilot's configuration says how far one may be behind, where it says so. */
function isCurrent({ Offline, Current, Lag, Active }: LogReplica, config: AutopilotConfiguration): boolean {
  const isBehind = config.MaxTrailingLogs > 0 && Lag > config.MaxTrailingLogs;
  const isSilent = config.LastContactThreshold > 0 && Active > Math.max(config.LastContactThreshold, HEARD_EVERY);
  return !Offline && Current && !isBehind && !isSilent;
}

/** How often NATS hears of a replica that has nothing to do; nanoseconds. */
const HEARD_EVERY = 10e9;

function serverHealth(member: Member, leader: string) {
  const Address = `${member.Address}:${member.GrpcPort}`;
  return {
    ID: member.ID,
    Name: member.Name,
    Address,
    SerfStatus: member.Status,
    Version: member.Version,
    Leader: Address === leader,
    LastContact: "0s",
    LastTerm: 0,
    LastIndex: 0,
    Healthy: member.Status === "alive",
    Voter: true,
    StableSince: formatTime(member.Incarnation),
  };
}
