// The drain of a node whose agent is shutting down. The servers migrate the allocations, as in any other drain.

import { pause } from "@steppe/concurrency";
import { type Clock, type Logger, MILLISECOND, type Random } from "@steppe/model";
import type { NodeIdentity } from "@steppe/proto";
import type { AllocRunner } from "../alloc/runner.ts";
import type { Runners } from "../allocations/runners.ts";
import type { DrainConfig } from "../config.ts";
import type { ServerPool } from "../server-pool.ts";

export interface DrainDeps {
  readonly node: NodeIdentity;
  readonly pool: ServerPool;
  readonly runners: Runners;
  readonly maxKillTimeoutMs: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/** The time for the servers' stops at the deadline to arrive. */
const STOP_DELAY_MS = 5_000;

/** Resolves once the allocations have ended, or cannot be expected to. Never rejects. */
export async function drainNode(config: DrainConfig, deps: DrainDeps): Promise<void> {
  const { runners, clock, logger } = deps;
  if (!(await startDrain(config, deps))) return;
  const remaining = () => runners.live.filter((runner) => !(config.ignoreSystemJobs && isSystem(runner)));
  logger.info({ allocations: remaining().length }, "draining the node before shutting down");
  const done = new AbortController();
  const waitMs = (config.force ? 0 : config.deadlineMs) + STOP_DELAY_MS + deps.maxKillTimeoutMs;
  const late = pause(clock, waitMs, done.signal);
  // Allocations that were placed just before the drain may still arrive.
  while (remaining().length > 0) {
    if ((await Promise.race([late, Promise.all(remaining().map(({ ended }) => ended))])) === true) break;
  }
  done.abort();
  if (remaining().length === 0) logger.info({}, "the node is drained");
  else logger.error({ allocations: remaining().length }, "the drain has missed its deadline; tasks keep running");
}

/** Tries each server once: an agent that is cut off must still be able to stop. */
async function startDrain({ deadlineMs, force, ignoreSystemJobs }: DrainConfig, deps: DrainDeps): Promise<boolean> {
  const { node, pool, random, logger, signal } = deps;
  const DrainSpec = { Deadline: force ? -1 : Math.round(deadlineMs * MILLISECOND), IgnoreSystemJobs: ignoreSystemJobs };
  const request = { Node: node, DrainSpec, RequestID: random.id() };
  for (let left = pool.addresses.length; left > 0; left--) {
    try {
      await pool.call(signal, (server, late) => server.drain(request, late));
      return true;
    } catch (err) {
      if (left === 1) logger.error({ err }, "cannot drain the node; its tasks keep running");
    }
  }
  return false;
}

function isSystem({ job }: AllocRunner): boolean {
  return job.Type === "system" || job.Type === "sysbatch";
}
