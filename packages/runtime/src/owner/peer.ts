// Identifies the socket at the other end of a TCP connection within this machine. Only Linux tells.
import { fstatSync } from "node:fs";
import { readFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { endianness } from "node:os";
import { type End, type KernelSocket, querySocket } from "./sock-diag.ts";

/** `gone`: a side has closed the connection, or the lookup failed. `untold`: this system does not list its sockets. */
export type Peer = KernelSocket | "gone" | "untold";

type Table = ReadonlyMap<string, KernelSocket>;

const OWN_TABLES = "/proc/self/net";
/** The kernel may skip a row of a table that changes while it is read. */
const READINGS = 3;
const IPV4_IN_IPV6 = Buffer.from("00000000000000000000ffff", "hex");

/** By path: the reading that has not begun yet, and the end of the last one. */
const nextReadings = new Map<string, Promise<Table>>();
const lastReadings = new Map<string, Promise<unknown>>();

/** `tables` is the directory in /proc for the socket's network namespace, if that is not this process's. */
export async function peerOf(socket: Socket, tables: string = OWN_TABLES): Promise<Peer> {
  if (process.platform !== "linux") return "untold";
  try {
    const local = endOf(socket.localAddress, socket.localPort);
    const remote = endOf(socket.remoteAddress, socket.remotePort);
    // Our end is verified too: a caller may send a request and reset its connection, whose ports another then reuses.
    const ourInode = fstatSync((socket as unknown as { _handle: { fd: number } })._handle.fd).ino;
    const verified = (theirs: KernelSocket, ours: KernelSocket): Peer =>
      // A closed socket has no inode, and shows as root's.
      theirs.inode !== 0 && ours.inode === ourInode ? theirs : "gone";

    const [theirs, ours] = [querySocket(remote, local), querySocket(local, remote)];
    if (theirs && ours) return verified(theirs, ours);
    for (let n = 0; n < READINGS; n++) {
      const rows = await findRows(tables, local, remote);
      if (rows === "untold") return rows;
      if (rows !== undefined) return verified(...rows);
    }
  } catch {
    // The socket is closed, or this process has no descriptor left.
  }
  return "gone";
}

/** Resolves with the remote and the local socket. */
async function findRows(
  tables: string,
  local: End,
  remote: End,
): Promise<readonly [KernelSocket, KernelSocket] | "untold" | undefined> {
  let theirs: KernelSocket | undefined;
  let ours: KernelSocket | undefined;
  let rowCount = 0;
  // An IPv6 socket can have an IPv4 connection, as Java's have.
  for (const name of local.address.length === 4 ? ["tcp", "tcp6"] : ["tcp6"]) {
    const table = await sharedReading(`${tables}/${name}`);
    const [here, there] = [local, remote].map((it) => textOf(it, name === "tcp6"));
    theirs ??= table.get(`${there} ${here}`);
    ours ??= table.get(`${here} ${there}`);
    if (theirs && ours) return [theirs, ours];
    rowCount += table.size;
  }
  // A system that lists sockets would at least list our listener.
  return rowCount === 0 ? "untold" : undefined;
}

/** A reading takes milliseconds, so all connections that arrive during one share the next. */
function sharedReading(path: string): Promise<Table> {
  let next = nextReadings.get(path);
  if (next === undefined) {
    next = Promise.allSettled([lastReadings.get(path)]).then(() => {
      nextReadings.delete(path);
      return readTable(path);
    });
    nextReadings.set(path, next);
    lastReadings.set(
      path,
      Promise.allSettled([next]).then(() => undefined),
    );
  }
  return next;
}

async function readTable(path: string): Promise<Table> {
  const text = await readFile(path, "latin1").catch((error) => (error.code === "ENOENT" ? "" : Promise.reject(error)));
  const rows = text.split("\n").slice(1, -1);
  return new Map(
    rows.map((row) => {
      const [, local, remote, , , , , uid, , inode] = row.trim().split(/ +/);
      return [`${local} ${remote}`, { uid: Number(uid), inode: Number(inode) }];
    }),
  );
}

/** As the tables have it: each 32 bits of the address in the machine's byte order, and the port. */
function textOf({ address, port }: End, asIpv6: boolean): string {
  const bytes = Buffer.concat(asIpv6 && address.length === 4 ? [IPV4_IN_IPV6, address] : [address]);
  if (endianness() === "LE") bytes.swap32();
  return `${bytes.toString("hex")}:${port.toString(16).padStart(4, "0")}`.toUpperCase();
}

function endOf(address: string | undefined, port = 0): End {
  if (address === "::1") return { address: Buffer.alloc(16).fill(1, 15), port };
  const bytes = /^(?:::ffff:)?(\d+)\.(\d+)\.(\d+)\.(\d+)$/.exec(address ?? "")?.slice(1);
  if (bytes === undefined) throw new Error(`${address} is neither an IPv4 nor a loopback address`);
  return { address: Buffer.from(bytes.map(Number)), port };
}
