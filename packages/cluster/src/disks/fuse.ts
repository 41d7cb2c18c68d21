// Serves a lossy disk to the kernel, by the protocol of <linux/fuse.h>, version 7.31. The kernel turns `fdatasync`,
// `msync` and writes with O_SYNC into FSYNC, and handles locks, permissions and the page cache itself.
//
// A request that has no handler gets ENOSYS. The kernel then skips that operation (OPEN, FLUSH), or falls back to
// another (from CREATE to MKNOD).
//
// Node's bindings of libfuse are native modules that need the setuid `fusermount`.
import * as fs from "node:fs";
import { constants as os } from "node:os";
import { DelayedRequests } from "./delayed-requests.ts";
import type { DiskCall } from "./disks.ts";
import { DIRENT, IN, IN_HEADER, INTERRUPT, NOTIFY_INVAL_INODE, OPCODES, OUT_HEADER } from "./fuse-layout.ts";
import { type Entry, fail, fileAt, fileOf, type Inode } from "./inodes.ts";
import { mknod, readWithin } from "./linux.ts";
import type { LossyDisk } from "./lossy-disk.ts";

interface Request {
  readonly inode: Inode;
  readonly body: Buffer;
  readonly uid: number;
  readonly gid: number;
}

/** Returns the reply's body as a Buffer. Any other result gives an empty reply. */
type Handler = (request: Request) => unknown;

const WRITE_MAX = 2 ** 20;
const WITHOUT_REPLY: readonly number[] = [OPCODES.FORGET, OPCODES.BATCH_FORGET];
const [ASYNC_READ, BIG_WRITES, AUTO_INVAL_DATA, MAX_PAGES] = [1, 1 << 5, 1 << 12, 1 << 22];
const [SET_MODE, SET_UID, SET_GID, SET_SIZE, SET_ATIME, SET_MTIME] = [1, 2, 4, 8, 16, 32];
const [RENAME_NOREPLACE, FALLOC_KEEP_SIZE, FSYNC_FDATASYNC, SETGID] = [1, 1, 1, 0o2000];
/** How long the kernel caches names and attributes, and so may miss changes made outside the mount. */
const CACHE_SECONDS = 1;
const SLOW_CALLS = new Map<number, DiskCall>([
  [OPCODES.FSYNC, "sync"],
  [OPCODES.FSYNCDIR, "sync"],
  [OPCODES.WRITE, "write"],
]);

export class FuseServer {
  readonly delayed: DelayedRequests = new DelayedRequests();
  readonly #device: number;
  readonly #disk: LossyDisk;
  readonly #input = Buffer.allocUnsafeSlow(WRITE_MAX + 8_192);
  readonly #output = Buffer.allocUnsafeSlow(WRITE_MAX);
  readonly #handlers: ReadonlyMap<number, Handler>;
  /** The entry names of each open directory, as of the start of its listing. Keyed by directory handle. */
  readonly #listings = new Map<number, string[]>();
  #lastHandle = 0;

  constructor(device: number, disk: LossyDisk) {
    this.#device = device;
    this.#disk = disk;
    const handlers = Object.entries(this.#createHandlers()) as [keyof typeof OPCODES, Handler][];
    this.#handlers = new Map(handlers.map(([name, handler]) => [OPCODES[name], handler]));
  }

  /** Serves requests synchronously until a STATFS arrives, so another thread can make it return by calling `statfs`. */
  serve(): void {
    for (let opcode = 0; opcode !== OPCODES.STATFS; ) {
      for (const request of this.delayed.takeDue()) this.#reply(request, ...this.#handle(request));
      const length = unlessInterrupted(() => readWithin(this.#device, this.#input, this.delayed.nextDueInMs));
      if (length === undefined) continue;
      opcode = this.#input.readUInt32LE(IN_HEADER.opcode);
      this.#receive(opcode, this.#input.subarray(0, length));
    }
  }

  #receive(opcode: number, request: Buffer): void {
    const call = SLOW_CALLS.get(opcode);
    const { inodes, impairments } = this.#disk;
    const delayMs = call && impairments.delayMs(call, inodes.find(long(request, IN_HEADER.nodeId))?.entries[0]);
    if (delayMs) this.delayed.add(request.readBigUInt64LE(IN_HEADER.unique), request, delayMs);
    else if (WITHOUT_REPLY.includes(opcode)) this.#handle(request);
    else if (opcode !== INTERRUPT) this.#reply(request, ...this.#handle(request));
    else {
      const aborted = this.delayed.signal(request.readBigUInt64LE(IN_HEADER.end));
      if (aborted !== undefined) this.#reply(aborted, os.errno.EINTR, words());
    }
  }

  #reply(request: Buffer, errno: number, body: Buffer): void {
    const header = words(OUT_HEADER.end + body.length, -errno, 0, 0);
    request.copy(header, OUT_HEADER.unique, IN_HEADER.unique, IN_HEADER.nodeId);
    unlessInterrupted(() => fs.writevSync(this.#device, [header, body]));
  }

  #handle(input: Buffer): [errno: number, body: Buffer] {
    const [opcode, body] = [input.readUInt32LE(IN_HEADER.opcode), input.subarray(IN_HEADER.end)];
    try {
      const handler = this.#handlers.get(opcode) ?? fail("ENOSYS");
      const inode = this.#disk.inodes.get(long(input, IN_HEADER.nodeId) || 1);
      const reply = handler({
        inode,
        body,
        uid: input.readUInt32LE(IN_HEADER.uid),
        gid: input.readUInt32LE(IN_HEADER.gid),
      });
      return [0, Buffer.isBuffer(reply) ? reply : words()];
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      return [os.errno[code as "EIO"] ?? os.errno.EIO, words()];
    }
  }

  #createHandlers(): Record<keyof typeof OPCODES, Handler> {
    const disk = this.#disk;
    const { inodes, impairments } = disk;
    const remove: Handler = (it) => disk.remove(entryOf(it));
    const rename = (it: Request, at: number): void =>
      disk.rename(entryOf(it, at), {
        directory: inodes.get(long(it.body, IN.rename.newDirectory)),
        name: namesIn(it.body, at)[1] ?? "",
      });
    return {
      INIT({ body }) {
        const flags = body.readUInt32LE(IN.init.flags) & (ASYNC_READ | BIG_WRITES | AUTO_INVAL_DATA | MAX_PAGES);
        return words(
          7,
          31,
          body.readUInt32LE(IN.init.maxReadahead),
          flags,
          0,
          WRITE_MAX,
          1,
          WRITE_MAX / 4_096,
          0,
          0,
          0,
          0,
          0,
          0,
          0,
          0,
        );
      },
      LOOKUP: (it) => this.#lookUp(entryOf(it)),
      FORGET: ({ inode, body }) => inodes.release(inode, long(body, IN.forget.lookups)),
      BATCH_FORGET({ body }) {
        for (let at = IN.batchForget.end; at < body.length; at += IN.forgetOne.end)
          inodes.release(inodes.get(long(body, at + IN.forgetOne.nodeId)), long(body, at + IN.forgetOne.lookups));
      },
      GETATTR: ({ inode }) => attributesReply(inode),
      SETATTR: (it) => this.#setAttributes(it),
      READLINK: ({ inode }) => inode.linkTarget ?? fail("EINVAL"),
      SYMLINK: (it) =>
        this.#create(it, IN.symlink.end, undefined, (file) =>
          fs.symlinkSync(Buffer.from(namesIn(it.body, IN.symlink.end)[1] ?? "", "latin1"), file),
        ),
      MKNOD: (it) =>
        this.#create(it, IN.mknod.end, it.body.readUInt32LE(IN.mknod.mode), (file) =>
          mknod(file, it.body.readUInt32LE(IN.mknod.mode), it.body.readUInt32LE(IN.mknod.device)),
        ),
      MKDIR: (it) =>
        this.#create(
          it,
          IN.mkdir.end,
          it.body.readUInt32LE(IN.mkdir.mode) | (fs.fstatSync(it.inode.fd).mode & SETGID),
          (file) => (impairments.fails("allocate", entryOf(it, IN.mkdir.end)) ? fail("ENOSPC") : fs.mkdirSync(file)),
        ),
      LINK: (it) => {
        const entry = entryOf(it, IN.link.end);
        disk.link(inodes.get(long(it.body, IN.link.oldNodeId)), entry);
        return this.#lookUp(entry);
      },
      UNLINK: remove,
      RMDIR: remove,
      RENAME: (it) => rename(it, IN.rename.end),
      // For RENAME_NOREPLACE, the kernel has already checked that the destination does not exist.
      RENAME2: (it) =>
        it.body.readUInt32LE(IN.rename2.flags) === RENAME_NOREPLACE ? rename(it, IN.rename2.end) : fail("EINVAL"),
      READ: ({ inode, body }) =>
        disk.read(inode, long(body, IN.read.offset), this.#output.subarray(0, body.readUInt32LE(IN.read.size))),
      WRITE: ({ inode, body }) => words(disk.write(inode, long(body, IN.write.offset), body.subarray(IN.write.end)), 0),
      FALLOCATE({ inode, body }) {
        const mode = body.readUInt32LE(IN.fallocate.mode);
        const [offset, length] = [long(body, IN.fallocate.offset), long(body, IN.fallocate.length)];
        if (mode > FALLOC_KEEP_SIZE) fail("EOPNOTSUPP");
        disk.reserve(inode, offset, length);
        if (mode === 0 && offset + length > fs.fstatSync(inode.fd).size) disk.truncate(inode, offset + length);
      },
      FSYNC: ({ inode, body }) =>
        disk.sync(inode, body.readUInt32LE(IN.fsync.flags) & FSYNC_FDATASYNC ? "fdatasync" : "fsync"),
      FSYNCDIR: ({ inode }) => disk.sync(inode),
      SYNCFS: () => disk.syncAll(),
      STATFS({ inode }) {
        const { blocks, bfree, bavail, files, ffree, bsize } = fs.statfsSync(fileOf(inode));
        return Buffer.concat([
          longs(blocks, ...(impairments.mayFail("allocate") ? [0, 0] : [bfree, bavail]), files, ffree),
          words(bsize, 255, bsize, 0, 0, 0, 0, 0, 0, 0),
        ]);
      },
      OPENDIR: () => longs(++this.#lastHandle, 0),
      READDIR: (it) => this.#list(it),
      RELEASEDIR: ({ body }) => this.#listings.delete(long(body, IN.release.handle)),
    };
  }

  /** Builds a LOOKUP reply. Each reply gives the kernel a reference to the inode, which FORGET releases. */
  #lookUp(entry: Entry): Buffer {
    const [{ id }, stats] = this.#disk.inodes.lookUp(entry);
    return Buffer.concat([longs(id, 0, CACHE_SECONDS, CACHE_SECONDS, 0), attributesOf(stats)]);
  }

  /** Creates a file that the request's caller owns. `at` is the offset of the file name in the request body. */
  #create(request: Request, at: number, mode: number | undefined, make: (file: Buffer) => void): Buffer {
    const entry = entryOf(request, at);
    this.#disk.create(entry, (file) => {
      make(file);
      fs.lchownSync(file, request.uid, fs.fstatSync(request.inode.fd).mode & SETGID ? -1 : request.gid);
      if (mode !== undefined) fs.chmodSync(file, mode & 0o7777);
    });
    return this.#lookUp(entry);
  }

  #setAttributes({ inode, body }: Request): Buffer {
    const { setattr } = IN;
    const [file, valid] = [fileOf(inode), body.readUInt32LE(setattr.valid)];
    const owner = (flag: number, at: number): number => (valid & flag ? body.readUInt32LE(at) : -1);
    const time = (flag: number, at: number, nanosAt: number, ms: number): number =>
      valid & flag ? long(body, at) + body.readUInt32LE(nanosAt) / 1e9 : ms / 1e3;
    if (valid & (SET_UID | SET_GID)) fs.chownSync(file, owner(SET_UID, setattr.uid), owner(SET_GID, setattr.gid));
    if (valid & SET_MODE) fs.chmodSync(file, body.readUInt32LE(setattr.mode) & 0o7777);
    if (valid & SET_SIZE) this.#disk.truncate(inode, long(body, setattr.size));
    if (valid & (SET_ATIME | SET_MTIME)) {
      const { atimeMs, mtimeMs } = fs.fstatSync(inode.fd);
      fs.utimesSync(
        file,
        time(SET_ATIME, setattr.atime, setattr.atimeNs, atimeMs),
        time(SET_MTIME, setattr.mtime, setattr.mtimeNs, mtimeMs),
      );
    }
    return attributesReply(inode);
  }

  #list({ inode, body }: Request): Buffer {
    const [handle, offset] = [long(body, IN.read.handle), long(body, IN.read.offset)];
    if (offset === 0 || !this.#listings.has(handle))
      this.#listings.set(handle, [".", "..", ...fs.readdirSync(fileOf(inode), "latin1")]);
    const names = this.#listings.get(handle) ?? [];
    const entries: Buffer[] = [];
    for (let [n, room] = [offset, body.readUInt32LE(IN.read.size)]; n < names.length; n++) {
      const name = names[n] ?? "";
      const padded = Buffer.from(name.padEnd(8 * Math.ceil(name.length / 8), "\0"), "latin1");
      room -= DIRENT.end + padded.length;
      if (room < 0) break;
      // Stat `.` in place of `..`, which may lead back into the mount and deadlock this thread.
      const stats = fs.lstatSync(fileAt({ directory: inode, name: name === ".." ? "." : name }), {
        bigint: true,
        throwIfNoEntry: false,
      });
      if (stats !== undefined)
        entries.push(longs(stats.ino, n + 1), words(name.length, Number(stats.mode) >> 12), padded);
    }
    return Buffer.concat(entries);
  }
}

/**
 * Builds the /dev/fuse message that evicts an inode's cached pages. Sending it from the thread that runs `FuseServer`
 * would deadlock, because the eviction can wait for requests that only that thread serves.
 */
export function evictionOf(inodeId: number): Buffer {
  const body = longs(inodeId, 0, 0);
  return Buffer.concat([words(OUT_HEADER.end + body.length, NOTIFY_INVAL_INODE, 0, 0), body]);
}

function attributesReply({ fd }: Inode): Buffer {
  return Buffer.concat([longs(CACHE_SECONDS, 0), attributesOf(fs.fstatSync(fd, { bigint: true }))]);
}

function attributesOf(stats: fs.BigIntStats): Buffer {
  const { ino, size, blocks, mode, nlink, uid, gid, rdev, blksize } = stats;
  const times = [stats.atimeNs, stats.mtimeNs, stats.ctimeNs];
  const rest = [...times.map((it) => it % 1_000_000_000n), mode, nlink, uid, gid, rdev, blksize, 0];
  return Buffer.concat([
    longs(ino, size, blocks, ...times.map((it) => it / 1_000_000_000n)),
    words(...rest.map(Number)),
  ]);
}

/** Returns undefined if the I/O on /dev/fuse was interrupted. ENOENT means that the request's caller was killed. */
function unlessInterrupted(call: () => number): number | undefined {
  try {
    return call();
  } catch (error) {
    if (["ENOENT", "EINTR", "EAGAIN"].includes((error as NodeJS.ErrnoException).code ?? "")) return undefined;
    throw error;
  }
}

function entryOf({ inode, body }: Request, at = 0): Entry {
  return { directory: inode, name: namesIn(body, at)[0] ?? "" };
}

function namesIn(body: Buffer, at: number): string[] {
  return body.toString("latin1", at).split("\0");
}

function long(buffer: Buffer, at: number): number {
  return Number(buffer.readBigUInt64LE(at));
}

function words(...values: readonly number[]): Buffer {
  return Buffer.from(Uint32Array.from(values).buffer);
}

function longs(...values: readonly (number | bigint)[]): Buffer {
  return Buffer.from(BigUint64Array.from(values, BigInt).buffer);
}
