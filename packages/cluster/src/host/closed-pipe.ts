const [POLLOUT, POLLERR, POLLHUP] = [4, 8, 16];

let poll: ((entries: Buffer, count: bigint, timeoutMs: number) => unknown) | undefined;

/**
 * Whether the reader of the pipe or socket `fd` has gone. Node finds that out only by writing. Always false in a Node
 * that cannot call the C library.
 */
export function hasLostReader(fd: number): boolean {
  const ffi = process.getBuiltinModule("node:ffi") as typeof import("node:ffi") | undefined;
  poll ??= ffi?.dlopen(null, { poll: { return: "i32", arguments: ["buffer", "u64", "i32"] } }).functions.poll;
  // A `struct pollfd`.
  const entry = Buffer.alloc(8);
  entry.writeInt32LE(fd, 0);
  entry.writeInt16LE(POLLOUT, 4);
  poll?.(entry, 1n, 0);
  return (entry.readInt16LE(6) & (POLLERR | POLLHUP)) !== 0;
}
