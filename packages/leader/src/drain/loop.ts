import { Alarm, RETRY_MS } from "@steppe/concurrency";
import type { Command } from "@steppe/proto";
import { decideDrains } from "./decide.ts";
import type { DrainDeps } from "./deps.ts";

/**
 * Moves allocations off draining nodes during one term, until the signal aborts. Every action follows from the state
 * alone, so a new leader continues where the previous leader stopped.
 */
export async function runDrains(term: number, deps: DrainDeps, signal: AbortSignal): Promise<void> {
  const { clock, view, onApplied } = deps;
  const alarm = new Alarm();
  const draining = new Set<string>();
  const look = (id: string): void => {
    if (view.nodes.get(id)?.DrainStrategy === undefined) draining.delete(id);
    else draining.add(id);
  };
  for (const id of view.nodes.slotOf.keys()) look(id);
  const unsubscribe = onApplied(({ changes }) => {
    for (const id of changes.nodes) look(id);
    // A changed allocation on any node may be a replacement that a drain is waiting for.
    if (draining.size > 0 && (changes.nodes.size > 0 || changes.allocations.size > 0)) alarm.ring();
  });
  while (!signal.aborted) {
    const nowNs = clock.wallNs();
    const { migrate, completed, nextDeadlineNs } = decideDrains(view, draining, nowNs);
    const wrote = (await markAll(term, deps, migrate, signal)) && (await complete(term, deps, completed, signal));
    const untilMs = wrote ? (nextDeadlineNs - nowNs) / 1e6 : RETRY_MS;
    await alarm.wait(clock, Math.max(untilMs, 0), signal);
    // Wait briefly to handle changes in one batch: emptying a node changes many allocations.
    await new Alarm().wait(clock, GATHER_MS, signal);
  }
  unsubscribe();
}

async function markAll(Term: number, deps: DrainDeps, ids: readonly string[], signal: AbortSignal): Promise<boolean> {
  for (let at = 0; at < ids.length; at += ALLOCATIONS_MAX) {
    const AllocIDs = ids.slice(at, at + ALLOCATIONS_MAX);
    if (!(await write(deps, { $case: "MigrateAllocations", value: { Term, AllocIDs } }, signal))) return false;
    deps.logger.info({ allocations: AllocIDs.length }, "migrating allocations off draining nodes");
  }
  return true;
}

async function complete(
  Term: number,
  deps: DrainDeps,
  NodeIDs: readonly string[],
  signal: AbortSignal,
): Promise<boolean> {
  if (NodeIDs.length === 0) return true;
  const wrote = await write(deps, { $case: "CompleteDrains", value: { Term, NodeIDs: [...NodeIDs] } }, signal);
  if (wrote) deps.logger.info({ nodes: NodeIDs.length, first: NodeIDs[0] }, "node drain complete");
  return wrote;
}

/** Returns false if the command failed or was refused, and must be retried. */
async function write(
  { logger, propose }: DrainDeps,
  kind: NonNullable<Command["Kind"]>,
  signal: AbortSignal,
): Promise<boolean> {
  try {
    const { Refusal: refusal } = await propose(kind, { signal });
    if (refusal === undefined) return true;
    logger.debug({ reason: refusal.Message }, "drain not carried on");
  } catch (error) {
    if (!signal.aborted) logger.warn({ err: error }, "draining nodes failed; trying again");
  }
  return false;
}

const GATHER_MS = 1_000;
/** The maximum number of allocation IDs in one command: about 180 kB. */
const ALLOCATIONS_MAX = 5_000;
