// What each process of a server uses, apart from the others, and what its folders take.
import { type Dirent, lstatSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import type { Machine } from "../../../test/support/machines.ts";
import { childrenOf, cpuMs } from "./processes.ts";

const IDLE_MS = 15_000;
/** Whether a snapshot is due is looked at every five seconds. */
const QUIET_MS = 6_000;
const QUIET_PERCENT = 15;

export const sum = (values: readonly number[]): number => values.reduce((all, it) => all + it, 0);

export const mean = (values: readonly number[]): number => sum(values) / values.length;

/** The processes that last. Those that make snapshots come and go. */
export function processesOf(machines: readonly Machine[]): Record<"server" | "copies" | "NATS", number[]> {
  const server = machines.map((it) => it.process.pid);
  const named = (name: string) => server.flatMap(childrenOf).filter((pid) => procFile(pid, "cmdline").includes(name));
  return { server, copies: named("copies-process"), NATS: named("nats-server") };
}

/** Resident, without its children. */
export function ownResidentMb(pid: number): number {
  return Number(/^VmRSS:\s+(\d+)/m.exec(procFile(pid, "status"))?.[1] ?? 0) / 1024;
}

/** The most that was ever resident, without its children. */
export function peakResidentMb(pid: number): number {
  return Number(/^VmHWM:\s+(\d+)/m.exec(procFile(pid, "status"))?.[1] ?? 0) / 1024;
}

export function openDescriptors(pid: number): number {
  return unlessGone(() => readdirSync(`/proc/${pid}/fd`).length, 0);
}

/** Established TCP connections, in either direction. */
export function connections(pid: number): number {
  const open = new Set(
    readdirSync(`/proc/${pid}/fd`).map((fd) => unlessGone(() => readlinkSync(`/proc/${pid}/fd/${fd}`), "")),
  );
  const rows = `${procFile(pid, "net/tcp")}${procFile(pid, "net/tcp6")}`.split("\n").map((it) => it.trim().split(/ +/));
  return rows.filter((row) => row[3] === "01" && open.has(`socket:[${row[9]}]`)).length;
}

/** Over the loopback interface so far, by whichever process, with TCP's and IP's headers. */
export function sentBytes(): number {
  return Number(/^\s*lo:\s*(\d+)/m.exec(procFile(process.pid, "net/dev"))?.[1]);
}

/** What the processes and their children use while `work` runs. */
export async function cpuMsOf(pids: readonly number[], work: () => Promise<unknown>): Promise<number> {
  const before = cpuMs(pids);
  await work();
  return cpuMs(pids) - before;
}

/** Of one core, for the processes and their children together. */
export async function idlePercent(pids: readonly number[], forMs = IDLE_MS): Promise<number> {
  return (100 * (await cpuMsOf(pids, () => setTimeout(forMs)))) / forMs;
}

/** Until the evaluations are done, and no snapshot is being made. */
export async function untilQuiet(pids: readonly number[]): Promise<void> {
  const isSaving = () => pids.flatMap(childrenOf).some((pid) => procFile(pid, "cmdline").includes("snapshot-process"));
  while ((await idlePercent(pids, QUIET_MS)) > QUIET_PERCENT || isSaving());
}

/** Of the files below the folder. */
export function folderMb(folder: string): number {
  const entries = unlessGone(() => readdirSync(folder, { withFileTypes: true }), []);
  const mbOf = (entry: Dirent) => {
    const path = join(folder, entry.name);
    return entry.isDirectory() ? folderMb(path) : unlessGone(() => lstatSync(path).size, 0) / 2 ** 20;
  };
  return sum(entries.map(mbOf));
}

function procFile(pid: number, name: string): string {
  return unlessGone(() => readFileSync(`/proc/${pid}/${name}`, "utf8"), "");
}

function unlessGone<T>(read: () => T, otherwise: T): T {
  try {
    return read();
  } catch {
    return otherwise;
  }
}
