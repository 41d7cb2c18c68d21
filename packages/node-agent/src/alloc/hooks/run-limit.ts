// Stops an allocation that outlasts its group's `max_run_duration`, counted from when this node received it.

import { timer } from "@steppe/concurrency";
import { type Clock, MILLISECOND } from "@steppe/model";
import { killedBecause } from "../../task/events.ts";
import type { Allocation, AllocHook } from "../hook.ts";

const RUN_TOO_LONG = "allocation exceeded max_run_duration";

export function runLimitHook(alloc: Allocation, clock: Clock): AllocHook {
  let receivedNs = clock.wallNs();
  let limitNs = 0;
  let isExceeded = false;
  let cancel: (() => void) | undefined;

  function arm(): void {
    const { MaxRunDuration = 0 } = alloc.place.group;
    if (MaxRunDuration === limitNs) return;
    limitNs = MaxRunDuration;
    cancel?.();
    if (limitNs === 0 || alloc.closing.aborted) return;
    cancel = timer(clock, Math.max(0, receivedNs + limitNs - clock.wallNs()) / MILLISECOND, () => {
      isExceeded = true;
      alloc.dispatch({ kind: "stop", reason: killedBecause(RUN_TOO_LONG), skipsPoststop: true });
    });
  }

  return {
    restore(snapshot) {
      receivedNs = snapshot.receivedNs ?? receivedNs;
      isExceeded = snapshot.isRunLimitExceeded === true;
    },
    initialized: arm,
    update(_, isNewJob) {
      if (isNewJob && !alloc.isStopRequested) arm();
    },
    postrun: () => cancel?.(),
    detach: () => cancel?.(),
    snapshot: () => ({ receivedNs, isRunLimitExceeded: isExceeded }),
    report(update) {
      if (isExceeded && update.ClientStatus === "complete") update.ClientDescription = RUN_TOO_LONG;
    },
  };
}
