// An allocation that the servers had stopped before this node saw it. It exists only to keep its place in a chain of
// replacements, and none of its tasks runs. For a singleton, the lease hook sees to that.
import type { Allocation, AllocHook } from "../hook.ts";

export function unseenHook(alloc: Allocation): AllocHook {
  const { DesiredStatus, ClientStatus, Singleton } = alloc.place.assigned;
  let isUnseen = DesiredStatus !== "run" && ClientStatus === "pending" && !Singleton;
  return {
    restore(snapshot) {
      isUnseen = snapshot.isUnseen === true;
    },
    prekill(reason) {
      if (isUnseen) alloc.dispatch({ kind: "kill-now", reason });
    },
    snapshot: () => ({ isUnseen }),
    report(update) {
      // Tasks that are dead and have not failed would count as batch work that is done.
      if (isUnseen) update.TaskStates = {};
    },
  };
}
