// Which processes of this machine listen on a TCP port.
import { existsSync, readFileSync, readlinkSync } from "node:fs";
import { namesIn } from "./files.ts";
import { orEmpty, output } from "./process-table.ts";

const LISTEN = "0A";

/**
 * Whether the port has listeners, and all of them, on any address, belong to the processes from `findPids`. `findPids`
 * may be slow, so it is called only if there is a listener.
 */
export function listensAlone(port: number, findPids: () => readonly number[]): boolean {
  const hasProc = existsSync("/proc/net/tcp");
  const listeners = hasProc ? listeningSockets(port) : listeningPids(port);
  if (listeners.length === 0) return false;
  const own = hasProc ? findPids().flatMap(openFiles) : findPids().map(String);
  return listeners.every((it) => own.includes(it));
}

/** The sockets that listen on the port, as `socket:[INODE]`, the format of the links in /proc/PID/fd. */
function listeningSockets(port: number): string[] {
  const rows = ["tcp", "tcp6"].flatMap((table) =>
    orEmpty(() => readFileSync(`/proc/net/${table}`, "utf8")).split("\n"),
  );
  return rows.flatMap((row) => {
    const [, local = "", , state, , , , , , inode] = row.trim().split(/\s+/);
    return state === LISTEN && Number(`0x${local.split(":")[1]}`) === port ? `socket:[${inode}]` : [];
  });
}

function openFiles(pid: number): string[] {
  return namesIn(`/proc/${pid}/fd`).map((fd) => orEmpty(() => readlinkSync(`/proc/${pid}/fd/${fd}`)));
}

/** The PIDs that listen on the port, from `lsof`. Used on macOS, which has no /proc. */
function listeningPids(port: number): string[] {
  return output("lsof", "-nPwt", `-iTCP:${port}`, "-sTCP:LISTEN").match(/\d+/g) ?? [];
}
