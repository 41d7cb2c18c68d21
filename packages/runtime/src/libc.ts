// Calls into the C library, for the few things that Node has no function for.
import type { DynamicLibraryResult, FunctionDefinitions } from "node:ffi";

/** Undefined if the library lacks one of them, or Node lacks `node:ffi`, which has this form since 26.10. */
export function libcFunctions<const T extends FunctionDefinitions>(
  definitions: T,
): DynamicLibraryResult<T>["functions"] | undefined {
  const { emitWarning } = process;
  // The module's warning that it is experimental would appear in the output of users' tests.
  process.emitWarning = () => {};
  try {
    const ffi = process.getBuiltinModule("node:ffi") as typeof import("node:ffi");
    return ffi.dlopen(null, definitions).functions;
  } catch {
    return undefined;
  } finally {
    process.emitWarning = emitWarning;
  }
}
