// Which processes of this machine listen on a TCP port.
import { existsSync, readFileSync, readlinkSync } from "node:fs";
import { namesIn } from "./files.ts";
import { orEmpty, output } from "./process-table.ts";

const LISTEN = "0A";

/** Whether something listens on the port, and on any address only these processes do. Finding them may be slow. */
export function listensAlone(port: number, findPids: () => readonly number[]): boolean {
  const hasProc = existsSync("/proc/net/tcp");
  const listeners = hasProc ? listeningSockets(port) : listeningPids(port);
  if (listeners.length === 0) return false;
  const own = hasProc ? findPids().flatMap(openFiles) : findPids().map(String);
  return listeners.every((it) => own.includes(it));
}

/** As the links in /proc/PID/fd name them. */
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

/** For macOS. */
function listeningPids(port: number): string[] {
  return output("lsof", "-nPwt", `-iTCP:${port}`, "-sTCP:LISTEN").match(/\d+/g) ?? [];
}
