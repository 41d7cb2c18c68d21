// Takes over the sticky ephemeral disk of the previous allocation. If that fails, the tasks start with an empty disk.
import type { Random } from "@steppe/model";
import { hookMessage } from "../../task/events.ts";
import type { RegionReads } from "../../template/queries.ts";
import { migrateDisk } from "../../volumes/previous-disk.ts";
import type { Allocation, AllocHook } from "../hook.ts";
import { buildTaskDir } from "../task-context.ts";
import { tokenOf } from "../task-steps.ts";

export interface DiskDeps {
  readonly reads: RegionReads;
  readonly random: Random;
}

export function diskHook(alloc: Allocation, { reads, random }: DiskDeps): AllocHook {
  let problem: string | undefined;
  return {
    async prerun({ previous, hasFailed, signal }) {
      const { assigned, group, node, dir } = alloc.place;
      const { Sticky = false, Migrate = false } = group.EphemeralDisk ?? {};
      const id = assigned.PreviousAllocation;
      const isDue = previous === undefined ? Migrate && !signal.aborted : Sticky || Migrate;
      if (id === "" || hasFailed || alloc.closing.aborted || !isDue) return;
      for (const task of group.Tasks) {
        try {
          buildTaskDir(task, alloc.place);
        } catch {
          // The task fails with the same error when it starts. The disk still has to reach the next replacement.
        }
      }
      const from = { id, root: previous?.root, callId: random.id(), token: tokenOf(assigned, node) };
      const to = { root: dir.root, scratchDir: dir.supervisor, tasks: group.Tasks.map(({ Name }) => Name) };
      problem = await migrateDisk(from, to, reads.clientCalls, signal);
    },
    initialized() {
      if (problem !== undefined) for (const task of alloc.taskRunners.values()) task.emitEvent(hookMessage(problem));
    },
  };
}
