// Implements `disconnect.stop_on_client_after`, for groups that must not run beside the replacement that the servers
// place while this node is disconnected.

import { pause } from "@steppe/concurrency";
import { MILLISECOND } from "@steppe/model";
import type { AllocationsDeps } from "./runners.ts";

const CHECK_MS = 1_000;

interface Connection {
  /** The time since a server last responded. */
  readonly silentMs: number;
  readonly isHeartbeatOverdue: boolean;
}

export async function stopWhenDisconnected(connection: Connection, deps: AllocationsDeps): Promise<void> {
  const { runners, clock, logger, signal } = deps;
  while (await pause(clock, CHECK_MS, signal)) {
    const { silentMs, isHeartbeatOverdue } = connection;
    // A connected node is silent too, from one heartbeat to the next.
    if (!isHeartbeatOverdue) continue;
    for (const { id, group } of runners.live) {
      // "0s" means never, as if the option were not set.
      if (silentMs < (group.Disconnect?.StopOnClientAfter || Number.POSITIVE_INFINITY) / MILLISECOND) continue;
      logger.warn(
        { alloc: id, silentMs },
        "servers unreachable for longer than disconnect.stop_on_client_after; stopping the allocation",
      );
      runners.stop(id);
    }
  }
}
