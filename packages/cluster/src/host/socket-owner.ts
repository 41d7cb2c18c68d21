// Identifies the process at the other end of a loopback connection. Works only on Linux, through /proc.
import { readlinkSync } from "node:fs";
import { readdir, readFile, readlink } from "node:fs/promises";
import type { Socket } from "node:net";
import { type Identity, isRunning } from "./identity.ts";

/** 127.0.0.1, as /proc/net/tcp has it on a little-endian machine. */
const LOOPBACK = "0100007F";
const INODE_COLUMN = 9;

/** Whether the process `peer` holds the other end of the socket. False wherever that cannot be proved. */
export async function isConnectedTo(socket: Socket, peer: Identity): Promise<boolean> {
  const { remoteAddress, remotePort = 0, localPort = 0 } = socket;
  if (remoteAddress !== "127.0.0.1") return false;
  try {
    const ours = readlinkSync(`/proc/self/fd/${(socket as { _handle?: { fd: number } })._handle?.fd}`);
    const theirs = await socketBetween(remotePort, localPort);
    // Verify our end too: another process may have sent the request and reset the connection, after which `peer` may
    // have reused the same ports.
    if (theirs === undefined || (await socketBetween(localPort, remotePort)) !== ours) return false;
    return (await openFilesOf(peer.pid)).includes(theirs) && isRunning(peer);
  } catch {
    return false;
  }
}

/** The loopback socket with these ports, as `socket:[INODE]`, the format of the links in /proc/PID/fd. */
async function socketBetween(localPort: number, remotePort: number): Promise<string | undefined> {
  const ends = [localPort, remotePort].map((port) => `${LOOPBACK}:${port.toString(16).toUpperCase().padStart(4, "0")}`);
  const rows = (await readFile("/proc/net/tcp", "latin1")).split("\n");
  const row = rows.find((it) => it.includes(ends.join(" ")));
  return row && `socket:[${row.trim().split(/ +/)[INODE_COLUMN]}]`;
}

async function openFilesOf(pid: number): Promise<string[]> {
  const descriptors = await readdir(`/proc/${pid}/fd`);
  // A descriptor may be closed meanwhile.
  return await Promise.all(descriptors.map((fd) => readlink(`/proc/${pid}/fd/${fd}`).catch(() => "")));
}
