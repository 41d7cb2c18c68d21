// Removes dangling containers, which are left when an agent is killed between creating a container and recording it.
import type { Clock, Logger } from "@steppe/model";
import { LABELS } from "./container.ts";
import type { Engine } from "./engine.ts";
import type { DockerOptions } from "./plugin-options.ts";

interface Listed {
  readonly Id: string;
  readonly Names: readonly string[];
  readonly Labels: Readonly<Record<string, string>>;
}

export interface DanglingDeps {
  readonly engine: Engine;
  readonly options: DockerOptions["gc"]["dangling"];
  readonly nodeId: string;
  /** Whether the allocation still has a task or a network in this driver. */
  readonly isKnown: (allocId: string) => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Sweeps periodically until the signal aborts. Ignores the containers of other agents on the same engine. */
export async function removeDangling(deps: DanglingDeps, signal: AbortSignal): Promise<void> {
  const { options, clock, logger } = deps;
  const foundMs = new Map<string, number>();
  while (options.enabled) {
    try {
      await clock.after(options.periodMs, signal);
    } catch {
      return;
    }
    await sweep(deps, foundMs).catch((error) =>
      logger.debug({ err: error }, "failed to check for dangling containers"),
    );
  }
}

/** The grace period counts from the sweep that found a container, because its creation time is on the engine's clock. */
async function sweep(deps: DanglingDeps, foundMs: Map<string, number>): Promise<void> {
  const { engine, options, nodeId, isKnown, clock, logger } = deps;
  const filters = JSON.stringify({ label: [`${LABELS.node}=${nodeId}`] });
  const listed = await engine.get<readonly Listed[]>("/containers/json", { query: { all: true, filters } });
  const [before, nowMs] = [new Map(foundMs), clock.monotonicMs()];
  foundMs.clear();
  for (const { Id, Names, Labels } of listed) {
    const sinceMs = before.get(Id) ?? nowMs;
    foundMs.set(Id, sinceMs);
    const isNew = nowMs - sinceMs < options.graceMs;
    if (isNew || isKnown(Labels[LABELS.allocation] ?? "")) continue;
    logger.warn({ container: Names[0], kept: options.dryRun }, "found a dangling container that belongs to no task");
    if (!options.dryRun) await engine.delete(`/containers/${Id}`, { query: { force: true, v: true } });
  }
}
