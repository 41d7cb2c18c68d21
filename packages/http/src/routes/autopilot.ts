import { type HttpReply, readOptions } from "@steppe/api";
import { formatTime } from "@steppe/model";
import { AutopilotConfiguration, type LogReplica, type Member, StatusRequest } from "@steppe/proto";
import { json, type RouteRequest } from "../route.ts";
import type { AgentRoute } from "./access.ts";

export const autopilotHealthRoute: AgentRoute = {
  route: "GET /v1/operator/autopilot/health",
  summary: "Check the health of the region's servers; returns 429 if unhealthy",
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
  await needs.learnMembers(request);
  const members = needs.members().filter((it) => it.Region === (Query.Region || needs.region) && it.Status !== "left");
  const Servers = members.map((member) => serverHealth(member, leader));
  const { isWhole, tolerance } = regionHealth(members, Replicas, config);
  const Healthy = isWhole && leader !== "";
  const body = {
    Healthy,
    FailureTolerance: tolerance,
    Leader: Servers.find((it) => it.Leader)?.ID ?? "",
    Voters: Servers.map(({ ID }) => ID),
    Servers,
    ReadReplicas: null,
    RedundancyZones: null,
    LogReplicas: Replicas.map((replica) => ({ ...replica, Healthy: isCurrent(replica, config) })),
  };
  return { ...json(body), status: Healthy ? 200 : 429, type: "application/json" };
}

/** `tolerance`: how many more machines the region can lose. */
export function regionHealth(
  servers: readonly Member[],
  replicas: readonly LogReplica[],
  config: AutopilotConfiguration,
): { readonly isWhole: boolean; readonly tolerance: number } {
  const alive = servers.filter(({ Status }) => Status === "alive").length;
  const current = replicas.filter((replica) => isCurrent(replica, config)).length;
  // A write needs a majority of the log's replicas, and any one server.
  const spareReplicas = replicas.length > 1 ? current - (Math.floor(replicas.length / 2) + 1) : Infinity;
  const isWhole = alive === servers.length && current === replicas.length;
  return { isWhole, tolerance: Math.max(0, Math.min(alive - 1, spareReplicas)) };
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
