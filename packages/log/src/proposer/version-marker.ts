// A replica of log version 1 skips fields that it does not know, and would apply some commands without their keys or
// ciphertext. It does stop at an entry with an unknown command, so such entries end with one that does nothing.
import { Command } from "@steppe/proto";
import type { CommandKind } from "./proposals.ts";

/** Known since log version 4. It has no request ID, so no outcome is remembered. */
export const VERSION_MARKER: Uint8Array = Command.encode(
  Command.create({ Kind: { $case: "RefuseQueuedWrite", value: {} } }),
).finish();

export function needsVersionMarker(kind: CommandKind, rememberLong: boolean | undefined): boolean {
  if (rememberLong) return true;
  if (kind.$case === "Barrier") return kind.value.Keys !== undefined;
  return (kind.$case === "WriteVariable" || kind.$case === "LockVariable") && kind.value.Variable?.Sealed !== undefined;
}
