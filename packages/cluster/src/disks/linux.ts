// The system calls on files and mounts that Node does not offer.
import { type BigIntStats, constants, readSync } from "node:fs";
import { checked, ffi } from "../host/libc.ts";

const { functions: libc } = ffi.dlopen(null, {
  mount: { return: "i32", arguments: ["string", "string", "string", "u64", "string"] },
  umount2: { return: "i32", arguments: ["string", "i32"] },
  linkat: { return: "i32", arguments: ["i32", "string", "i32", "buffer", "i32"] },
  utimensat: { return: "i32", arguments: ["i32", "string", "buffer", "i32"] },
  lseek: { return: "i64", arguments: ["i32", "i64", "i32"] },
  poll: { return: "i32", arguments: ["buffer", "u64", "i32"] },
  fcntl: { return: "i32", arguments: ["i32", "i32", "i32"] },
  syscall: { return: "i32", arguments: ["i64", "i64", "buffer", "u64", "u64"] },
});

const [AT_FDCWD, AT_SYMLINK_FOLLOW, MNT_DETACH] = [-100, 0x400, 2];
const [SEEK_HOLE, POLLIN, F_SETFL] = [4, 1, 4];
/** glibc exports `mknodat` only since 2.33. */
const SYS_MKNODAT = process.arch === "arm64" ? 33n : 259n;
const SECOND_NS = 1_000_000_000n;

export const FILE_SYSTEM = "fuse.steppe";

/**
 * `device` is an open /dev/fuse. When the cluster runs as root, tasks may run as other users, so the mount has the
 * kernel check permissions.
 */
export function mountFuse(path: string, device: number): void {
  const owner = `user_id=${process.geteuid?.()},group_id=${process.getegid?.()}`;
  // In a user namespace, `allow_other` would deny access to the owner's processes outside that namespace.
  const others = process.geteuid?.() === 0 ? ",allow_other" : "";
  const options = `fd=${device},rootmode=40000,${owner},default_permissions${others}`;
  checked("mount", libc.mount("steppe", path, FILE_SYSTEM, 0n, options));
}

/** Lazily unmounts `path` and the mounts below it. Does nothing if there is no mount. */
export function detach(path: string): void {
  libc.umount2(path, MNT_DETACH);
}

export function link(existing: string, file: Buffer): void {
  checked("linkat", libc.linkat(AT_FDCWD, existing, AT_FDCWD, terminated(file), AT_SYMLINK_FOLLOW));
}

export function mknod(file: Buffer, mode: number, device: number): void {
  checked("mknodat", libc.syscall(SYS_MKNODAT, BigInt(AT_FDCWD), terminated(file), BigInt(mode), BigInt(device)));
}

/** Like `utimes`, with nanosecond precision. Fails silently on another user's file, even a writable one. */
export function setTimes(file: string, { atimeNs, mtimeNs }: BigIntStats): void {
  const timespecs = [atimeNs, mtimeNs].flatMap((ns) => {
    const fraction = ((ns % SECOND_NS) + SECOND_NS) % SECOND_NS;
    return [(ns - fraction) / SECOND_NS, fraction];
  });
  libc.utimensat(AT_FDCWD, file, Buffer.from(BigInt64Array.from(timespecs).buffer), 0);
}

/** The offset of the file's next hole, or else of its end. `position` must be before the end. */
export function nextHole(fd: number, position: number): number {
  return checked("lseek", Number(libc.lseek(fd, BigInt(position), SEEK_HOLE)));
}

/** Throws EAGAIN if there is nothing to read in time. */
export function readWithin(fd: number, buffer: Buffer, timeoutMs: number): number {
  if (timeoutMs === Infinity) return readSync(fd, buffer, 0, buffer.length, null);
  libc.poll(Buffer.from(Int32Array.of(fd, POLLIN).buffer), 1n, Math.max(0, Math.ceil(timeoutMs)));
  // Read without blocking, because the kernel may withdraw a FUSE request after `poll` has reported it.
  libc.fcntl(fd, F_SETFL, constants.O_NONBLOCK);
  try {
    return readSync(fd, buffer, 0, buffer.length, null);
  } finally {
    libc.fcntl(fd, F_SETFL, 0);
  }
}

function terminated(text: Buffer): Buffer {
  return Buffer.concat([text, Buffer.alloc(1)]);
}
