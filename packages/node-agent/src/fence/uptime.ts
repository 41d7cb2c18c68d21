import { uptime } from "node:os";

/** A monotonic clock that all processes of the machine share until it reboots. On Linux it counts a suspend too. */
export function uptimeMs(): number {
  // Elsewhere, `uptime` is derived from the wall clock.
  return process.platform === "linux" ? uptime() * 1000 : Number(process.hrtime.bigint() / 1_000_000n);
}
