import { type HttpReply, readOptions } from "@steppe/api";
import { describeLoss } from "@steppe/log-repair";
import { formatDuration, formatTime } from "@steppe/model";
import { AutopilotConfiguration, type Member, type ServerHealth, StatusRequest } from "@steppe/proto";
import { isHealthyReplica, regionHealth, weakestSync } from "@steppe/server";
import { json, type RouteRequest } from "../route.ts";
import type { AgentRoute } from "./access.ts";
import { AUTOPILOT_HEALTH } from "./agent-shapes.ts";

export const autopilotHealthRoute: AgentRoute = {
  route: "GET /v1/operator/autopilot/health",
  name: "operator.autopilotHealth",
  summary: "Check the health of the region's servers; returns 429 if unhealthy",
  returns: { json: AUTOPILOT_HEALTH, failures: { 429: ["The region is unhealthy."] } },
  access: "delegated",
  handle: health,
};

/**
 * Returns the report with status 429 if the region has no leader, a server or log replica is unhealthy, or an operator
 * has yet to acknowledge that a rebuild of the log discarded entries.
 */
async function health(request: RouteRequest): Promise<HttpReply> {
  const { deps } = request;
  const Query = { ...readOptions(request), AllowStale: true };
  const { operator, status } = deps.services;
  const leader = (await status.leader(StatusRequest.create({ Region: Query.Region }), request)).Address;
  const [log, { Config }] = await Promise.all([
    operator.log({ Query, CheckHealth: true }, request),
    operator.getAutopilotConfiguration({ Query }, request),
  ]);
  const config = Config ?? AutopilotConfiguration.create();
  await deps.learnMembers(request);
  const members = deps.members().filter((it) => it.Region === (Query.Region || deps.region));
  const Servers = log.Servers.map((it) => serverBody(it, members, leader));
  const { isWhole, tolerance } = regionHealth(log, config);
  const Healthy = isWhole && leader !== "" && Servers.every((it) => it.Healthy);
  const withHealth = (replicas: typeof log.Replicas) =>
    replicas.map((replica) => ({ ...replica, Healthy: isHealthyReplica(replica, log.Servers, config) }));
  const body = {
    Healthy,
    FailureTolerance: tolerance,
    LogSync: weakestSync(log.Servers.map((it) => it.LogSync)),
    Leader: Servers.find((it) => it.Leader)?.ID ?? "",
    Voters: Servers.map(({ ID }) => ID),
    Servers,
    ReadReplicas: null,
    RedundancyZones: null,
    LogReplicas: withHealth(log.Replicas),
    Groups: log.Groups.map((group) => ({ ...group, Members: withHealth(group.Members) })),
  };
  return { ...json(body), status: Healthy ? 200 : 429, type: "application/json" };
}

function serverBody(
  { Name, Problem: fault, LastIndex, LastContact, LogSync, LostEntries, SlowDisks, ExpiringCertificates }: ServerHealth,
  members: readonly Member[],
  leader: string,
) {
  // The NATS cluster may include a server that is not in the member list, because no running server has heard of it.
  const member = members.find((it) => it.Name === Name);
  const Address = member === undefined ? "" : `${member.Address}:${member.GrpcPort}`;
  // The log entries that a rebuild discarded are reported separately from the server's `Problem`, because they do not
  // reduce the failure tolerance.
  const losses = LostEntries.map(({ From, To }) => describeLoss({ from: From, to: To }));
  const Problem = [fault, ...losses].filter(Boolean).join("; ");
  return {
    ID: member?.ID ?? Name,
    Name,
    Address,
    SerfStatus: member?.Status ?? "none",
    Version: member?.Version ?? "",
    Leader: Address !== "" && Address === leader,
    LastContact: formatDuration(LastContact),
    LastTerm: 0,
    LastIndex,
    Healthy: Problem === "",
    Problem,
    LogSync: weakestSync([LogSync]),
    LostEntries,
    SlowDisks,
    ExpiringCertificates,
    Voter: true,
    StableSince: formatTime(member?.Incarnation ?? 0),
  };
}
