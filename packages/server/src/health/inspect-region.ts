// Collects the health of each server in the region, and NATS's Raft groups, from which `health.ts` computes how many
// servers the region can lose. Also reports whether the region can schedule.
import { type RaftGroup, type LogReplica as Replica, serverOfNode } from "@steppe/log";
import type { LostEntries } from "@steppe/log-repair";
import { type Clock, joinAddress, MILLISECOND } from "@steppe/model";
import {
  type LogReplica,
  type LogResponse,
  type Member,
  ServerHealth,
  type StatusSchedulingResponse,
} from "@steppe/proto";
import { ALIVE, LEFT } from "@steppe/rpc";
import type { RegionKeys } from "../keyring/keyring.ts";
import type { Membership } from "../membership/membership.ts";
import type { LogPeers } from "../replica/log-peers.ts";
import type { OpenedReplica } from "../replica/open-replica.ts";
import { catchUp } from "../replica/read.ts";
import type { ServerSettings } from "../settings.ts";
import { observeLogSync } from "./log-sync.ts";
import { schedulingStatus } from "./scheduling-status.ts";
import type { SlowDisks } from "./slow-disks.ts";

/** A server that takes longer than this to catch up with the log is reported as unhealthy. */
const CATCH_UP_MS = 1500;

export interface InspectorDeps {
  readonly config: ServerSettings;
  readonly replica: OpenedReplica["replica"];
  readonly bus: OpenedReplica["bus"];
  readonly lostEntries?: LostEntries | undefined;
  readonly membership: Membership;
  readonly keys: RegionKeys | undefined;
  readonly disks?: SlowDisks | undefined;
  readonly certificates?: { readonly warnings: string[]; readonly fault: string | undefined } | undefined;
  readonly logPeers?: LogPeers | undefined;
  readonly clock: Clock;
}

export class RegionInspector {
  readonly #deps: InspectorDeps;

  constructor(deps: InspectorDeps) {
    this.#deps = deps;
  }

  /** Runs this server's health check. Never rejects. */
  async ownHealth(): Promise<ServerHealth> {
    const { config, replica, lostEntries, membership, keys, disks, certificates, logPeers, clock } = this.#deps;
    const [LogSync, losses = [], ofNode, ofReplica] = await Promise.all([
      observeLogSync(config, logPeers),
      lostEntries?.unacknowledged(),
      logPeers?.problem(),
      catchUp(replica, false, CATCH_UP_MS, clock).catch((error: Error) => `cannot apply the log: ${error.message}`),
    ]);
    const keyring = keys?.monitor.status();
    const Problem = certificates?.fault ?? ofNode ?? ofReplica ?? (keyring?.Writable === false ? keyring.Problem : "");
    return ServerHealth.create({
      Name: membership.self.Name,
      Problem,
      LastIndex: replica.view.index,
      LogSync,
      LostEntries: losses.map(({ from, to }) => ({ From: from, To: to })),
      SlowDisks: disks?.warnings ?? [],
      ExpiringCertificates: certificates?.warnings ?? [],
    });
  }

  /** Why the region cannot schedule, if it cannot. Never rejects. */
  scheduling(): Promise<StatusSchedulingResponse> {
    return schedulingStatus(this.#deps);
  }

  /** Rejects while the log has no leader. Requests the health of each server only if `checksHealth` is true. */
  async inspect(checksHealth: boolean, signal: AbortSignal): Promise<Omit<LogResponse, "Index">> {
    const { replica, membership, logPeers } = this.#deps;
    const members = membership.ownRegion();
    const asked = checksHealth ? members.filter(({ Status }) => Status !== LEFT) : [];
    const [replicas, groups, tested] = await Promise.all([
      replica.log.replicas?.(signal),
      logPeers?.groups().catch(() => [LEADERLESS]),
      Promise.all(asked.map((member) => this.#healthOf(member, signal))),
    ]);
    // An embedded log (SQLite, without NATS) has one replica, which is named like its server.
    const only = { name: membership.self.Name, leader: true, current: true, offline: false, lag: 0, silentMs: 0 };
    const Groups = (groups ?? []).map(({ name, size, members: all }) => ({
      Name: name,
      Size: size,
      Members: messagesOf(all, members),
    }));
    // Also list NATS members that were not checked above: their servers may have left, or be unable to start.
    const others = (checksHealth ? (Groups[0]?.Members ?? []) : [])
      .filter(({ Name }) => !tested.some((it) => it.Name === Name))
      .map(({ Name, Active }) => ServerHealth.create({ Name, Problem: "does not serve", LastContact: Active }));
    return { Replicas: messagesOf(replicas ?? [only], members), Groups, Servers: [...tested, ...others] };
  }

  async #healthOf(member: Member, signal: AbortSignal): Promise<ServerHealth> {
    const { membership } = this.#deps;
    const { Name, Status } = member;
    const failed = (Problem: string) =>
      ServerHealth.create({ Name, Problem, LastContact: Math.round(membership.silenceMs(Name) * MILLISECOND) });
    if (membership.isDuplicate(Name)) return failed("two running servers have this name");
    if (Name === membership.self.Name) return await this.ownHealth();
    if (Status !== ALIVE) return failed(`has ${Status}`);
    return await membership.health(member, signal).catch((error: Error) => failed(`does not answer: ${error.message}`));
  }
}

/** A placeholder for the Raft groups when NATS does not report them: a group with no healthy member. */
const LEADERLESS: RaftGroup = { name: "metadata", size: 2, members: [] };

function messagesOf(replicas: readonly Replica[], members: readonly Member[]): LogReplica[] {
  const messages = replicas.map(({ name, leader, current, offline, lag, silentMs }) => {
    const member = members.find(({ Name }) => Name === serverOfNode(name));
    return {
      Name: serverOfNode(name),
      Address: member === undefined ? "" : joinAddress(member.Address, member.GrpcPort),
      Leader: leader,
      Current: current,
      Offline: offline,
      Lag: lag,
      Active: Math.round(silentMs * MILLISECOND),
    };
  });
  return messages.sort((a, b) => (a.Name < b.Name ? -1 : 1));
}
