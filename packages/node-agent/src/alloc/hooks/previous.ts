// Lets a replacement allocation wait until its previous allocation has ended, on this node or on another.

import { pause, RETRY_MS, untilAborted } from "@steppe/concurrency";
import { type Clock, MILLISECOND, type RegionServices, SteppeError } from "@steppe/model";
import { QueryOptions, type TaskGroup } from "@steppe/proto";
import type { RegionReads } from "../../template/queries.ts";
import type { Allocation, AllocHook } from "../hook.ts";
import { tokenOf } from "../task-steps.ts";

/** The time allowed for the other node to receive the stop and report the terminal status. */
const REPORT_MS = 15_000;

export function previousHook(alloc: Allocation, reads: RegionReads, clock: Clock): AllocHook {
  let isRestored = false;
  return {
    restore() {
      isRestored = true;
    },
    async prerun({ previous, signal }) {
      if (previous !== undefined) return await untilAborted(previous.ended, alloc.closing);
      const { assigned, node } = alloc.place;
      // A singleton's lease already keeps two allocations apart.
      if (assigned.PreviousAllocation === "" || assigned.Singleton) return;
      const remote = { id: assigned.PreviousAllocation, token: tokenOf(assigned, node), mayRun: isRestored };
      await untilAborted(awaitRemoteEnd(remote, reads.allocations, clock, signal), signal);
    },
  };
}

/**
 * Resolves once the previous allocation has ended, or has not changed for longer than its stop can take: a dead node
 * reports nothing, and must not block the replacement. Never rejects. Resolves at once if the read is denied.
 *
 * With `mayRun`, or once the servers have shown the allocation alive, the wait outlasts any outage of the servers.
 */
export async function awaitRemoteEnd(
  previous: { readonly id: string; readonly token: string; readonly mayRun?: boolean },
  allocations: Pick<RegionServices["allocations"], "get">,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  let { mayRun = false } = previous;
  let beganMs = clock.monotonicMs();
  let seenIndex: number | undefined;
  let limitMs = REPORT_MS;
  let MinQueryIndex = 0;
  for (let leftMs = limitMs; leftMs > 0 && !signal.aborted; leftMs = beganMs + limitMs - clock.monotonicMs()) {
    const MaxQueryTime = Math.ceil(leftMs) * MILLISECOND;
    const Query = QueryOptions.create({ AuthToken: previous.token, MinQueryIndex, MaxQueryTime });
    try {
      const call = { signal, timeoutMs: leftMs + RETRY_MS };
      const { Allocation, Meta } = await allocations.get({ Query, AllocID: previous.id }, call);
      if (Allocation?.ClientStatus !== "pending" && Allocation?.ClientStatus !== "running") return;
      // Without task states, it is waiting for its own previous allocation. If its node dies, it is marked lost.
      const isWaiting = Allocation.ClientStatus === "pending" && Object.keys(Allocation.TaskStates).length === 0;
      if (isWaiting || Allocation.ModifyIndex !== seenIndex) beganMs = clock.monotonicMs();
      seenIndex = Allocation.ModifyIndex;
      mayRun = true;
      limitMs = REPORT_MS + longestStopMs(Allocation.Job?.TaskGroups.find(({ Name }) => Name === Allocation.TaskGroup));
      MinQueryIndex = Meta?.Index ?? 0;
    } catch (error) {
      if (error instanceof SteppeError && ["permission-denied", "not-found"].includes(error.code)) return;
      await pause(clock, RETRY_MS, signal);
      if (mayRun) beganMs = clock.monotonicMs();
    }
  }
}

/** An upper bound on the time to stop an allocation, which assumes that its tasks stop one after another. */
export function longestStopMs(group: TaskGroup | undefined): number {
  const { ShutdownDelay = 0, Tasks = [] } = group ?? {};
  return Tasks.reduce((sum, task) => sum + task.ShutdownDelay + (task.KillTimeout ?? 0), ShutdownDelay) / MILLISECOND;
}
