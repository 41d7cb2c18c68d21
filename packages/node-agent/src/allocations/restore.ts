// Restores the allocations that a previous agent process has stored, and reattaches to their tasks.
import { pause } from "@steppe/concurrency";
import { hasBegun } from "../alloc/client-status.ts";
import type { AllocRunner } from "../alloc/runner.ts";
import type { StoredAllocation } from "../alloc/store.ts";
import type { AllocationsDeps } from "./runners.ts";

/**
 * Tasks that died with the machine may have been replaced elsewhere, so they wait for the servers' list of allocations.
 * A node that reaches no server starts them after this long.
 */
const CONFIRMATION_MS = 15_000;

/** Call this first: a singleton's lease would expire while drivers are fingerprinted and other tasks are recovered. */
export function restoreLeases(stored: readonly StoredAllocation[], { runners }: AllocationsDeps): void {
  for (const { snapshot, job } of stored)
    if (snapshot.fence !== undefined) runners.create(snapshot.assigned, job)?.restore(snapshot);
}

/** `addresses` are those of all the machine's interfaces. Resolves with the highest index of any restored allocation. */
export async function restoreAllocations(
  stored: readonly StoredAllocation[],
  addresses: readonly string[],
  deps: AllocationsDeps,
): Promise<number> {
  const { runners } = deps;
  let seenIndex = 0;
  const unstarted: string[] = [];
  for (const { snapshot, job } of stored) {
    const withLease = runners.get(snapshot.assigned.ID);
    const runner = withLease ?? runners.create(snapshot.assigned, job);
    if (runner === undefined) continue;
    seenIndex = Math.max(seenIndex, snapshot.assigned.AllocModifyIndex);
    if (withLease === undefined) runner.restore(snapshot);
    if (hasBegun(Object.values(snapshot.tasks).map(({ state }) => state))) {
      await runner.recover();
      if (runner.diedWithMachine) failIfAddressIsGone(runner, addresses);
    } else unstarted.push(runner.id);
  }
  // These start last, because each may have to wait for the runner of its previous allocation.
  for (const id of unstarted) runners.start(id);
  if (stored.length > 0) void confirmAfterTimeout(deps);
  return seenIndex;
}

async function confirmAfterTimeout({ runners, clock, signal }: AllocationsDeps): Promise<void> {
  if (await pause(clock, CONFIRMATION_MS, signal)) for (const runner of runners.all) runner.confirm();
}

/** The tasks would be given an address that they cannot bind, and their services would be registered there. */
function failIfAddressIsGone(runner: AllocRunner, addresses: readonly string[]): void {
  const gone = runner.assigned.Claims?.HostIPs.find((address) => !addresses.includes(address));
  if (gone) runner.fail(`The allocation's ports are on ${gone}, which is no longer an address of this node`);
}
