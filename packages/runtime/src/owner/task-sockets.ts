// Whether a socket of another user belongs to a task or container that the owner started, such as a task of `nobody`.
import { readdirSync, readFileSync } from "node:fs";
import { readdir, readlink, stat } from "node:fs/promises";
import type { KernelSocket } from "./sock-diag.ts";

interface Process {
  readonly pid: string;
  readonly parent: string;
  readonly name: string;
  /** The real user, which a setuid program does not change. */
  readonly uid: number;
}

/** The parents of the containers of Docker and Podman, as the kernel abbreviates their names. */
const CONTAINER_PARENTS = ["containerd-shim", "conmon"];

/** `users` are the owners, and `folder` contains the allocation directories of their tasks. */
export async function isSocketOfTask(socket: KernelSocket, users: readonly number[], folder: string): Promise<boolean> {
  const processes = readProcesses();
  // Any program can take such a name or such arguments, so only an owner's process counts.
  const isParent = ({ pid, name, uid }: Process): boolean =>
    users.includes(uid) &&
    (CONTAINER_PARENTS.includes(name) || read(pid, "cmdline").includes(`\0steppe-task\0${folder}/`));
  for (const candidate of processes.values()) {
    if (candidate.uid !== socket.uid) continue;
    let ancestor = processes.get(candidate.parent);
    while (ancestor !== undefined && !isParent(ancestor)) ancestor = processes.get(ancestor.parent);
    if (ancestor !== undefined && (await mayHold(candidate.pid, socket))) return true;
  }
  return false;
}

/** Whether the process has the socket open. Only root can see that; for others, it must share their network namespace. */
async function mayHold(pid: string, { inode }: KernelSocket): Promise<boolean> {
  const descriptors = await readdir(`/proc/${pid}/fd`).catch(({ code }) => (code === "EACCES" ? undefined : []));
  if (descriptors === undefined) {
    const [theirs, ours] = await Promise.all(
      [pid, "self"].map((it) => stat(`/proc/${it}/net/tcp`).catch(() => undefined)),
    );
    return theirs !== undefined && theirs.ino === ours?.ino;
  }
  const files = await Promise.all(descriptors.map((fd) => readlink(`/proc/${pid}/fd/${fd}`).catch(() => "")));
  return files.includes(`socket:[${inode}]`);
}

function readProcesses(): Map<string, Process> {
  const processes = new Map<string, Process>();
  for (const pid of readdirSync("/proc").filter((it) => /^\d+$/.test(it))) {
    const [, name, parent = "", uid] =
      /^Name:\t(.*)$[\s\S]*?^PPid:\t(\d+)[\s\S]*?^Uid:\t(\d+)/m.exec(read(pid, "status")) ?? [];
    if (name !== undefined) processes.set(pid, { pid, parent, name, uid: Number(uid) });
  }
  return processes;
}

/** Empty if the process has ended. */
function read(pid: string, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, "utf8");
  } catch {
    return "";
  }
}
