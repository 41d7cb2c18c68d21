import type { RaftConfiguration } from "@steppe/api-client";

/** The log's leader hears from an idle NATS node at least this often. */
const HEARD_EVERY_NS = 10e9;

/** Undefined if the replica is well. NATS marks a dead node as offline only long after it went silent. */
export function troubleOf({ Offline, Active, Current }: RaftConfiguration["Servers"][number]): string | undefined {
  if (Offline) return "offline";
  if (Active > HEARD_EVERY_NS) return "silent";
  return Current ? undefined : "not current";
}
