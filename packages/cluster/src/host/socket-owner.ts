// Identifies the process at the other end of a loopback connection. Works only on Linux, through /proc.
import { readdir, readlink } from "node:fs/promises";
import type { Socket } from "node:net";
import { peerOf } from "@steppe/runtime/owner";
import { type Identity, isRunning } from "./identity.ts";

/** Whether the process holds the other end of the socket. False wherever that cannot be proved. */
export async function isConnectedTo(socket: Socket, caller: Identity): Promise<boolean> {
  const peer = await peerOf(socket);
  if (typeof peer === "string") return false;
  const files = await openFilesOf(caller.pid).catch((): string[] => []);
  return files.includes(`socket:[${peer.inode}]`) && isRunning(caller);
}

async function openFilesOf(pid: number): Promise<string[]> {
  const descriptors = await readdir(`/proc/${pid}/fd`);
  // A descriptor may be closed meanwhile.
  return await Promise.all(descriptors.map((fd) => readlink(`/proc/${pid}/fd/${fd}`).catch(() => "")));
}
