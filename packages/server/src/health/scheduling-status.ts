// Says why a region cannot schedule. Writes need neither a leader nor a worker, so such a region otherwise looks healthy.

import { SILENCE_MAX_MS } from "@steppe/log";
import { type Clock, formatDuration, MILLISECOND, SECOND } from "@steppe/model";
import { BrokerStatus, type StatusSchedulingResponse } from "@steppe/proto";
import { type Bus, SUBJECTS, WORKER_GONE_AFTER_MS } from "../bus.ts";
import { currentLease } from "../replica/read.ts";
import type { Replica } from "../replica/replica.ts";
import type { ServerSettings } from "../settings.ts";

/** Short, because a health check must not wait for a leader that hangs. */
const BROKER_TIMEOUT_MS = 500;

export interface SchedulingDeps {
  readonly config: Pick<ServerSettings, "name" | "region">;
  readonly replica: Pick<Replica, "view" | "log">;
  readonly bus: Pick<Bus, "request">;
  readonly clock: Clock;
}

type Obstacle = Pick<StatusSchedulingResponse, "Problem" | "Remedy">;

const NO_LEADER: Obstacle = {
  Problem: "it has no leader",
  Remedy: "If none is elected within seconds, check that a majority of the region's NATS nodes is running.",
};

/** Never rejects. A leader that does not respond is not a known problem. */
export async function schedulingStatus(deps: SchedulingDeps): Promise<StatusSchedulingResponse> {
  const Region = deps.config.region;
  const leaderless = lackOfLeader(deps);
  if (leaderless !== undefined) return { Region, ...leaderless, Workers: [] };
  const broker = await deps.bus
    .request(SUBJECTS.status, new Uint8Array(), BROKER_TIMEOUT_MS)
    .then(BrokerStatus.decode, () => undefined);
  const isPaused = deps.replica.view.schedulerConfiguration.PauseEvalBroker;
  const obstacle = isPaused ? pausedBroker(Region) : broker && lackOfWorkers(broker);
  const WorkerSilence = broker?.HasHeard ? broker.SilenceMs * MILLISECOND : undefined;
  return { Region, Problem: "", Remedy: "", ...obstacle, WorkerSilence, Workers: broker?.Workers ?? [] };
}

function lackOfLeader({ config, replica: { view, log }, clock }: SchedulingDeps): Obstacle | undefined {
  if (currentLease(view, clock) !== undefined) return undefined;
  if (log.silenceMs() <= SILENCE_MAX_MS) return NO_LEADER;
  return {
    Problem: `server ${config.name} sees no leader, because it cannot reach the log`,
    Remedy: "If no other server can either, bring back a majority of the region's NATS nodes.",
  };
}

function pausedBroker(region: string): Obstacle {
  return {
    Problem: "its evaluation broker is paused",
    Remedy: `Resume it with \`steppe operator scheduler set-config -region ${region} -pause-eval-broker=false\`.`,
  };
}

function lackOfWorkers({ SilenceMs, UnservedTypes }: BrokerStatus): Obstacle | undefined {
  if (SilenceMs >= WORKER_GONE_AFTER_MS) {
    return {
      Problem: `no worker has contacted the leader for ${formatDuration(Math.floor(SilenceMs / 1000) * SECOND)}`,
      Remedy: "Restart a worker, or start one with `steppe worker -config PATH`.",
    };
  }
  if (UnservedTypes.length === 0) return undefined;
  return {
    Problem: `no worker takes its ${UnservedTypes.join(" and ")} jobs`,
    Remedy: "Start a worker whose `enabled_schedulers` includes their type.",
  };
}
