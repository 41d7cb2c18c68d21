// Calls of the C library, for the system calls that Node does not offer.
import { getSystemErrorName } from "node:util";
import { codedError } from "./ports.ts";

const builtin = process.getBuiltinModule("node:ffi") as typeof import("node:ffi") | undefined;
if (builtin === undefined)
  throw new Error(`faults of the network and of disks require Node 26.10 or newer, but this is ${process.version}`);

export const ffi: typeof import("node:ffi") = builtin;

const { functions: libc } = ffi.dlopen(null, { __errno_location: { return: "pointer", arguments: [] } });

/** Returns the result of a call, or throws with its `errno`. */
export function checked(call: string, result: number): number {
  if (result >= 0) return result;
  const code = getSystemErrorName(-ffi.getInt32(libc.__errno_location()));
  throw codedError(`${call} failed with ${code}`, code);
}
