// The leader's autopilot loop: observes the NATS cluster, and carries out the steps that `decide.ts` chooses.

import { pause } from "@steppe/concurrency";
import { type LogReplica, serverOfNode } from "@steppe/log";
import type { Clock, Logger } from "@steppe/model";
import { FAILED } from "@steppe/rpc";
import type { LogPeers, Membership, Replica, ServerSettings } from "@steppe/server";
import { DEAD_MS, decideAutopilot } from "./decide.ts";
import type { Presence } from "./presence.ts";

const ROUND_MS = 500;
/** A NATS node counts as silent after two Raft heartbeat intervals. */
const SILENT_MS = 2000;

export interface AutopilotDeps {
  readonly config: ServerSettings;
  readonly replica: Pick<Replica, "view" | "proposer">;
  readonly membership: Membership;
  readonly logPeers: LogPeers | undefined;
  readonly presence: Presence;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Removes dead servers and adjusts the log's replica count, for as long as this server is the leader. */
export async function runAutopilot(deps: AutopilotDeps, signal: AbortSignal): Promise<void> {
  const { config, replica, logPeers, clock, logger } = deps;
  const autopilot = logPeers && new Autopilot(deps, logPeers);
  // As in Nomad, the configuration file provides only the initial autopilot settings.
  const isUnset = () => config.autopilot !== undefined && replica.view.autopilotConfiguration.ModifyIndex === 0;
  while (!signal.aborted && (isUnset() || autopilot !== undefined)) {
    try {
      if (isUnset()) {
        const value = { Config: config.autopilot, CheckIndex: true, ModifyIndex: 0 };
        await replica.proposer.propose({ $case: "SetAutopilotConfiguration", value }, { signal });
      }
      await autopilot?.round();
    } catch (err) {
      logger.debug({ err }, "autopilot cannot act now");
    }
    await pause(clock, ROUND_MS, signal);
  }
}

class Autopilot {
  readonly #deps: AutopilotDeps;
  readonly #peers: LogPeers;
  #downSince: ReadonlyMap<string, number> = new Map();
  #straySince: ReadonlyMap<string, number> = new Map();
  #stable: { readonly members: string; readonly sinceMs: number } = { members: "", sinceMs: 0 };

  constructor(deps: AutopilotDeps, peers: LogPeers) {
    this.#deps = deps;
    this.#peers = peers;
  }

  async round(): Promise<void> {
    const { config, replica, membership, presence, clock, logger } = this.#deps;
    const groups = await this.#peers.groups();
    const members = groups[0]?.members ?? [];
    const live = this.#peers.live();
    const nowMs = clock.monotonicMs();
    // A new leader's first round asks `presence` since when each server has been absent and the membership stable, so
    // that an election does not restart those timers.
    const isFirst = this.#stable.members === "";
    presence.observe(live);
    const absentSinceMs = (server: string) => (isFirst ? presence.absentSinceMs(server) : nowMs);
    const down = members.filter((it) => !live.has(it.name) && isSilent(it)).map(({ name }) => name);
    this.#downSince = since(down, this.#downSince, (node) => absentSinceMs(serverOfNode(node)));
    const key = members.map(({ name }) => `${name} ${live.has(name)}`).sort();
    if (key.join() !== this.#stable.members) {
      this.#stable = { members: key.join(), sinceMs: isFirst ? presence.stableSinceMs : nowMs };
    }

    const settings = replica.view.autopilotConfiguration;
    const step = decideAutopilot({
      config: settings,
      expected: config.server.bootstrapExpect ?? 1,
      groups,
      downMs: new Map([...this.#downSince].map(([name, sinceMs]) => [name, nowMs - sinceMs])),
      departed: new Set(membership.departures().map(({ Name }) => Name)),
      stableMs: nowMs - this.#stable.sinceMs,
    });
    const running = new Set([...live].map(serverOfNode));
    if (step?.kind === "remove") {
      await this.#peers.removePeer(step.node);
      logger.info({ server: serverOfNode(step.node) }, "autopilot removed a server from the NATS cluster");
      if (!running.has(serverOfNode(step.node))) await membership.forceLeave(serverOfNode(step.node), false);
    } else if (step?.kind === "set-replicas") {
      await this.#peers.setReplicas(step.stream, step.count);
      logger.info({ stream: step.stream, replicas: step.count }, "autopilot changed the number of replicas");
    }

    // Force failed servers to leave if the NATS cluster has no node under their name. That includes a server whose node
    // NATS had listed only by its Raft peer ID, and which has been removed.
    const known = new Set([...running, ...members.map(({ name }) => serverOfNode(name))]);
    const failed = membership.ownRegion().filter(({ Name, Status }) => Status === FAILED && !known.has(Name));
    const isCleaning = settings.CleanupDeadServers && down.length === 0;
    this.#straySince = since(isCleaning ? failed.map(({ Name }) => Name) : [], this.#straySince, absentSinceMs);
    for (const [name, sinceMs] of this.#straySince) {
      if (nowMs - sinceMs >= DEAD_MS) await membership.forceLeave(name, false);
    }
  }
}

/**
 * Whether Raft has lost contact with the NATS node. That the node's server has stopped announcing itself is no proof:
 * an agent can stall while its nats-server keeps running.
 */
function isSilent({ leader, offline, silentMs }: LogReplica): boolean {
  return !leader && (offline || silentMs === 0 || silentMs > SILENT_MS);
}

function since(
  names: readonly string[],
  before: ReadonlyMap<string, number>,
  startMs: (name: string) => number,
): Map<string, number> {
  return new Map(names.map((name) => [name, before.get(name) ?? startMs(name)]));
}
