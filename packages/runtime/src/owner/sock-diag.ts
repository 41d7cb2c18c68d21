// Asks Linux for one TCP socket, as `ss` does. That takes microseconds, whereas reading /proc/net/tcp walks the kernel's
// whole hash table.
import { readSync, writeSync } from "node:fs";
import { endianness } from "node:os";
import { libcFunctions } from "../libc.ts";

export interface End {
  /** 4 or 16 bytes. */
  readonly address: Buffer;
  readonly port: number;
}

export interface KernelSocket {
  readonly uid: number;
  readonly inode: number;
}

const [AF_INET, AF_INET6, AF_NETLINK, IPPROTO_TCP] = [2, 10, 16, 6];
const [SOCK_RAW, SOCK_NONBLOCK, SOCK_CLOEXEC] = [3, 0x800, 0x8_0000];
const [NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST] = [4, 20, 1];
/** Offsets in a netlink message that holds a struct inet_diag_req_v2, or a struct inet_diag_msg. */
const REQUEST = { type: 4, flags: 6, family: 16, protocol: 17, ports: 24, from: 28, to: 44, cookie: 64, end: 72 };
const REPLY = { type: 4, ports: 20, uid: 80, inode: 84 };

const reply = Buffer.alloc(1024);
/** Null if there can be none. */
let netlink: number | null | undefined;

/** Makes all queries concern this thread's present network namespace. By default, that of the first query. */
export function openSocketQueries(): void {
  netlink = process.platform === "linux" && endianness() === "LE" ? openNetlink() : null;
}

/** Undefined if there is no such socket, or if Node or the kernel cannot tell. */
export function querySocket(from: End, to: End): KernelSocket | undefined {
  if (netlink === undefined) openSocketQueries();
  if (typeof netlink !== "number") return undefined;
  const request = Buffer.alloc(REQUEST.end);
  request.writeUInt32LE(REQUEST.end);
  request.writeUInt16LE(SOCK_DIAG_BY_FAMILY, REQUEST.type);
  request.writeUInt16LE(NLM_F_REQUEST, REQUEST.flags);
  request.writeUInt8(from.address.length === 4 ? AF_INET : AF_INET6, REQUEST.family);
  request.writeUInt8(IPPROTO_TCP, REQUEST.protocol);
  request.writeUInt16BE(from.port, REQUEST.ports);
  request.writeUInt16BE(to.port, REQUEST.ports + 2);
  from.address.copy(request, REQUEST.from);
  to.address.copy(request, REQUEST.to);
  request.fill(0xff, REQUEST.cookie);
  try {
    // The kernel has replied when the write returns.
    writeSync(netlink, request);
    readSync(netlink, reply);
  } catch {
    return undefined;
  }
  // Without such a connection, the kernel replies with an error, or with a socket that listens on the port.
  const isFound =
    reply.readUInt16LE(REPLY.type) === SOCK_DIAG_BY_FAMILY &&
    reply.readUInt32LE(REPLY.ports) === request.readUInt32LE(REQUEST.ports);
  return isFound ? { uid: reply.readUInt32LE(REPLY.uid), inode: reply.readUInt32LE(REPLY.inode) } : undefined;
}

function openNetlink(): number | null {
  const libc = libcFunctions({ socket: { return: "i32", arguments: ["i32", "i32", "i32"] } });
  const fd = libc?.socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_SOCK_DIAG) ?? -1;
  return fd < 0 ? null : fd;
}
