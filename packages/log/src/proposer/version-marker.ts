// A replica of log version 1 skips unknown fields, so it would apply some commands without their keys or ciphertext. An
// unknown command does stop such a replica, so entries with those fields end with a newer no-op command: the marker.
import { Command } from "@steppe/proto";
import type { CommandKind } from "./proposals.ts";

/** A no-op command introduced in log version 4. It has no request ID, so no outcome is stored. */
export const VERSION_MARKER: Uint8Array = Command.encode(
  Command.create({ Kind: { $case: "RefuseQueuedWrite", value: {} } }),
).finish();

export function needsVersionMarker(kind: CommandKind, rememberLong: boolean | undefined): boolean {
  if (rememberLong) return true;
  if (kind.$case === "Barrier") return kind.value.Keys !== undefined;
  return (kind.$case === "WriteVariable" || kind.$case === "LockVariable") && kind.value.Variable?.Sealed !== undefined;
}
