// Clears the kernel's state for a dead machine's connections, as a reboot would.
//
// A container returns from a power loss with a new network namespace. A process keeps its namespace, because the
// workload clients that a fault spares live there, so its orphaned sockets would retransmit their FIN.
import { constants } from "node:os";
import { checked } from "../host/libc.ts";
import { TCP } from "./frame.ts";
import { AF_INET, AF_INET6, receive, send, withNetlinkSocket } from "./linux.ts";

const [NETLINK_SOCK_DIAG, NETLINK_NETFILTER] = [4, 12];
const [SOCK_DIAG_BY_FAMILY, SOCK_DESTROY, CONNTRACK_DELETE] = [20, 21, 0x102];
const [NLM_F_REQUEST, NLM_F_ACK, NLM_F_DUMP] = [1, 4, 0x300];
/** A bit for each of FIN_WAIT1, LAST_ACK and CLOSING, the states in which a FIN is not acknowledged yet. */
const CLOSING_STATES = (1 << 4) | (1 << 9) | (1 << 11);
/** Offsets in a netlink message that holds a struct inet_diag_req_v2, a struct inet_diag_msg, or an error number. */
const HEADER = { type: 4, flags: 6 };
const REQUEST = { family: 16, protocol: 17, states: 20, id: 24, end: 72 };
const REPLY = { error: 16, id: 20, idEnd: 68, inode: 84 };
/** The size of a conntrack flush: a header and a struct nfgenmsg. A delete that names no connection deletes all. */
const FLUSH_BYTES = 20;
const DATAGRAM_BYTES_MAX = 32_768;

/**
 * Flushes NAT's connection tracking and destroys orphaned TCP sockets, in this thread's network namespace. Returns
 * false if the kernel cannot destroy sockets.
 */
export function forgetConnections(): boolean {
  // Like `conntrack --flush`. Otherwise NAT would still send old connections to a bridge-mode task's former address.
  withNetlinkSocket(NETLINK_NETFILTER, (socket) => send(socket, emptyMessage(CONNTRACK_DELETE, 0, FLUSH_BYTES)));
  return (
    withNetlinkSocket(NETLINK_SOCK_DIAG, (socket) => [AF_INET, AF_INET6].every((it) => destroyOrphans(socket, it))) ??
    false
  );
}

/** Like `ss --kill`: destroys TCP sockets that outlive their process to resend data and FIN. Each sends an RST. */
function destroyOrphans(socket: number, family: number): boolean {
  const { sockets, errno } = call(socket, request(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, family));
  const results = sockets
    .filter((it) => it.readUInt32LE(REPLY.inode) === 0)
    .map((it) => call(socket, request(SOCK_DESTROY, NLM_F_ACK, family, it.subarray(REPLY.id, REPLY.idEnd))).errno);
  // An orphan may have timed out meanwhile.
  return errno === 0 && results.every((it) => it === 0 || it === constants.errno.ENOENT);
}

function emptyMessage(type: number, flags: number, bytes: number): Buffer {
  const message = Buffer.alloc(bytes);
  message.writeUInt32LE(bytes);
  message.writeUInt16LE(type, HEADER.type);
  message.writeUInt16LE(NLM_F_REQUEST | flags, HEADER.flags);
  return message;
}

function request(type: number, flags: number, family: number, id?: Buffer): Buffer {
  const message = emptyMessage(type, flags, REQUEST.end);
  message.writeUInt8(family, REQUEST.family);
  message.writeUInt8(TCP, REQUEST.protocol);
  message.writeUInt32LE(CLOSING_STATES, REQUEST.states);
  id?.copy(message, REQUEST.id);
  return message;
}

/** Sends a netlink request. The kernel replies at once, with one message per socket and a final one with the errno. */
function call(socket: number, message: Buffer): { sockets: Buffer[]; errno: number } {
  send(socket, message);
  const sockets: Buffer[] = [];
  for (;;) {
    const datagram = Buffer.allocUnsafe(DATAGRAM_BYTES_MAX);
    const length = checked("recv", receive(socket, datagram));
    for (let at = 0; at < length; at += datagram.readUInt32LE(at)) {
      const reply = datagram.subarray(at);
      if (reply.readUInt16LE(HEADER.type) !== SOCK_DIAG_BY_FAMILY)
        return { sockets, errno: -reply.readInt32LE(REPLY.error) };
      sockets.push(reply);
    }
  }
}
