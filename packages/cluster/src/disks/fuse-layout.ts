// Constants of <linux/fuse.h>: the opcodes, and the byte offsets in each request's `struct fuse_*_in`. `end` is the
// offset of the name or data that follows the struct.

export const OPCODES = {
  LOOKUP: 1,
  FORGET: 2,
  GETATTR: 3,
  SETATTR: 4,
  READLINK: 5,
  SYMLINK: 6,
  MKNOD: 8,
  MKDIR: 9,
  UNLINK: 10,
  RMDIR: 11,
  RENAME: 12,
  LINK: 13,
  READ: 15,
  WRITE: 16,
  STATFS: 17,
  FSYNC: 20,
  INIT: 26,
  OPENDIR: 27,
  READDIR: 28,
  RELEASEDIR: 29,
  FSYNCDIR: 30,
  BATCH_FORGET: 42,
  FALLOCATE: 43,
  RENAME2: 45,
  SYNCFS: 50,
} as const;

/** The opcode by which the kernel reports that the caller of a pending request got a signal. */
export const INTERRUPT = 36;
export const NOTIFY_INVAL_INODE = 2;

export const IN_HEADER = { opcode: 4, unique: 8, nodeId: 16, uid: 24, gid: 28, end: 40 } as const;
export const OUT_HEADER = { unique: 8, end: 16 } as const;
export const DIRENT = { end: 24 } as const;

export const IN = {
  init: { maxReadahead: 8, flags: 12 },
  forget: { lookups: 0 },
  batchForget: { end: 8 },
  forgetOne: { nodeId: 0, lookups: 8, end: 16 },
  setattr: { valid: 0, size: 16, atime: 32, mtime: 40, atimeNs: 56, mtimeNs: 60, mode: 68, uid: 76, gid: 80 },
  symlink: { end: 0 },
  mknod: { mode: 0, device: 4, end: 16 },
  mkdir: { mode: 0, end: 8 },
  link: { oldNodeId: 0, end: 8 },
  rename: { newDirectory: 0, end: 8 },
  rename2: { flags: 8, end: 16 },
  read: { handle: 0, offset: 8, size: 16 },
  write: { offset: 8, end: 40 },
  fallocate: { offset: 8, length: 16, mode: 24 },
  fsync: { flags: 8 },
  release: { handle: 0 },
} as const;
