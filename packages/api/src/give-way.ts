import { setImmediate as nextTurn } from "node:timers/promises";
import type { Job } from "@steppe/proto";

/** From so many groups on, it takes over 10 ms to read or encode a job. */
const WIDE_GROUPS = 256;

export const isWide = ({ TaskGroups }: Job): boolean => TaskGroups.length >= WIDE_GROUPS;

/**
 * Between two long steps: resolves when the short requests that arrived during the first are answered. One
 * `setImmediate` does not do: it may run before sockets are polled again, and a second one runs before the handlers of
 * what that poll read, which the HTTP server defers by a `setImmediate` of its own.
 */
export async function giveWay(): Promise<void> {
  for (let turn = 0; turn < 3; turn++) await nextTurn();
}
