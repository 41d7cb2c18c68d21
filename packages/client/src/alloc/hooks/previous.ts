// Lets a replacement allocation wait until its previous allocation has ended, on this node or on another.
import {
  type Clock,
  MILLISECOND,
  pause,
  RETRY_MS,
  type RegionServices,
  SteppeError,
  untilAborted,
} from "@steppe/model";
import { QueryOptions, type Allocation as StoredAllocation } from "@steppe/proto";
import type { RegionReads } from "../../template/queries.ts";
import type { Allocation, AllocHook } from "../hook.ts";
import { tokenOf } from "../task-steps.ts";

/** The time allowed for the other node to receive the stop and report the terminal status. */
const REPORT_MS = 15_000;

export function previousHook(alloc: Allocation, reads: RegionReads, clock: Clock): AllocHook {
  return {
    async prerun({ previous, signal }) {
      if (previous !== undefined) return await untilAborted(previous.ended, signal);
      const { assigned, node } = alloc.place;
      // A singleton's lease already keeps two allocations apart.
      if (assigned.PreviousAllocation === "" || assigned.Singleton) return;
      const remote = { id: assigned.PreviousAllocation, token: tokenOf(assigned, node) };
      await untilAborted(awaitRemoteEnd(remote, reads.allocations, clock, signal), signal);
    },
  };
}

/**
 * Resolves once the previous allocation has ended, or after a timeout: a dead node reports nothing, and must not block
 * the replacement. Never rejects. Resolves at once if the read is denied, as by older servers with ACLs enabled.
 */
export async function awaitRemoteEnd(
  previous: { readonly id: string; readonly token: string },
  allocations: Pick<RegionServices["allocations"], "get">,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  const beganMs = clock.monotonicMs();
  let limitMs = REPORT_MS;
  let MinQueryIndex = 0;
  for (let leftMs = limitMs; leftMs > 0 && !signal.aborted; leftMs = beganMs + limitMs - clock.monotonicMs()) {
    const MaxQueryTime = Math.ceil(leftMs) * MILLISECOND;
    const Query = QueryOptions.create({ AuthToken: previous.token, MinQueryIndex, MaxQueryTime });
    try {
      const call = { signal, timeoutMs: leftMs + RETRY_MS };
      const { Allocation, Meta } = await allocations.get({ Query, AllocID: previous.id }, call);
      if (Allocation?.ClientStatus !== "pending" && Allocation?.ClientStatus !== "running") return;
      limitMs = REPORT_MS + longestStopMs(Allocation);
      MinQueryIndex = Meta?.Index ?? 0;
    } catch (error) {
      if (error instanceof SteppeError && ["permission-denied", "not-found"].includes(error.code)) return;
      await pause(clock, RETRY_MS, signal);
    }
  }
}

/** An upper bound on the time to stop the allocation, which assumes that its tasks stop one after another. */
function longestStopMs({ Job, TaskGroup }: StoredAllocation): number {
  const { ShutdownDelay = 0, Tasks = [] } = Job?.TaskGroups.find(({ Name }) => Name === TaskGroup) ?? {};
  return Tasks.reduce((sum, task) => sum + task.ShutdownDelay + (task.KillTimeout ?? 0), ShutdownDelay) / MILLISECOND;
}
