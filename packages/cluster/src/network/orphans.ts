// Orphans are the TCP sockets that the kernel keeps after their process has gone, to retransmit their data and FIN.
// They are found and destroyed through sock_diag(7), as by `ss --kill`.
import { closeSync } from "node:fs";
import { constants } from "node:os";
import { checked } from "../host/libc.ts";
import { TCP } from "./frame.ts";
import { AF_INET, AF_INET6, diagnosticSocket, receive, send } from "./linux.ts";

const [SOCK_DIAG_BY_FAMILY, SOCK_DESTROY] = [20, 21];
const [NLM_F_REQUEST, NLM_F_ACK, NLM_F_DUMP] = [1, 4, 0x300];
/** A bit for each of FIN_WAIT1, LAST_ACK and CLOSING, the states in which a FIN is not acknowledged yet. */
const CLOSING_STATES = (1 << 4) | (1 << 9) | (1 << 11);
/** Offsets in a netlink message that holds a struct inet_diag_req_v2, a struct inet_diag_msg, or an error number. */
const HEADER = { type: 4, flags: 6 };
const REQUEST = { family: 16, protocol: 17, states: 20, id: 24, end: 72 };
const REPLY = { error: 16, id: 20, idEnd: 68, inode: 84 };
const DATAGRAM_BYTES_MAX = 32_768;

/** In this thread's network namespace. Each orphan sends a last RST. Returns false if the kernel cannot destroy sockets. */
export function destroyOrphans(): boolean {
  const socket = diagnosticSocket();
  try {
    return [AF_INET, AF_INET6].every((family) => {
      const { sockets, errno } = call(socket, request(SOCK_DIAG_BY_FAMILY, NLM_F_DUMP, family));
      const ids = sockets.flatMap((it) =>
        it.readUInt32LE(REPLY.inode) === 0 ? [it.subarray(REPLY.id, REPLY.idEnd)] : [],
      );
      const results = ids.map((id) => call(socket, request(SOCK_DESTROY, NLM_F_ACK, family, id)).errno);
      // An orphan may have timed out meanwhile.
      return errno === 0 && results.every((it) => it === 0 || it === constants.errno.ENOENT);
    });
  } finally {
    closeSync(socket);
  }
}

function request(type: number, flags: number, family: number, id?: Buffer): Buffer {
  const message = Buffer.alloc(REQUEST.end);
  message.writeUInt32LE(message.length);
  message.writeUInt16LE(type, HEADER.type);
  message.writeUInt16LE(NLM_F_REQUEST | flags, HEADER.flags);
  message.writeUInt8(family, REQUEST.family);
  message.writeUInt8(TCP, REQUEST.protocol);
  message.writeUInt32LE(CLOSING_STATES, REQUEST.states);
  id?.copy(message, REQUEST.id);
  return message;
}

/** The kernel replies at once, with a message for each socket and a last one that has the error number. */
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
