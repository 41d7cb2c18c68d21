// Signals or kills a task, given only its `FenceTarget`. Both the agent and the watchdog use this module. It has few
// imports, not even the docker driver's `Engine`, because a task cannot start until the watchdog has loaded.

import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { BOOT_ID, readProcessStat } from "@steppe/runtime/process-stat";
import type { ContainerTarget, FenceTarget, ProcessTarget } from "../drivers/driver.ts";
import { isOurs, isRunning, signalCommand, signalGroup, signalName, signalProcess } from "../drivers/process-table.ts";

const ENGINE_TIMEOUT_MS = 5_000;
/** The statuses of a container that has exited. Only Podman uses "stopped". */
const ENDED = ["exited", "dead", "stopped"];
/** In seconds. Long enough that the lease's deadline triggers SIGKILL, and never the engine's stop timeout. */
const STOP_TIMEOUT = 24 * 3600;

/** Sends the task's `kill_signal`; empty for the driver's default. Never rejects. */
export async function signalTarget(target: FenceTarget, signal: string): Promise<void> {
  try {
    if (target.kind === "container") {
      const action = signal === "" ? `stop?t=${STOP_TIMEOUT}` : `kill?signal=${encodeURIComponent(signal)}`;
      await callEngine(target, "POST", `/${action}`);
    } else if (isRunning(target.leader)) {
      signalCommand(Number(target.leader.pid), Number(target.leader.depth), signalName(signal));
    }
  } catch {
    // SIGKILL follows in any case.
  }
}

/** One round of SIGKILL. Resolves with true if nothing was left to kill and nothing can still start. Never rejects. */
export async function killTarget(target: FenceTarget): Promise<boolean> {
  try {
    return target.kind === "container" ? await killContainer(target) : killProcesses(target);
  } catch {
    return false;
  }
}

async function killContainer(target: ContainerTarget): Promise<boolean> {
  // Killing the init process directly works even while the engine hangs or restarts.
  if (target.init !== undefined && isRunning(target.init)) signalProcess(Number(target.init.pid), "SIGKILL");
  const { status, body } = await callEngine(target, "GET", "/json");
  if (status === 404) return true;
  const { State } = JSON.parse(body) as { State: { Status: string } };
  if (ENDED.includes(State.Status)) return true;
  if (State.Status === "running") await callEngine(target, "POST", "/kill?signal=SIGKILL");
  // Delete a container that is not running, because a stalled agent could still start it.
  else await callEngine(target, "DELETE", "?force=true&v=true");
  return false;
}

async function callEngine({ endpoint, id }: ContainerTarget, method: string, suffix: string) {
  const socketPath = endpoint.slice("unix://".length);
  const signal = AbortSignal.timeout(ENGINE_TIMEOUT_MS);
  const sent = request({ socketPath, method, path: `/containers/${id}${suffix}`, agent: false, signal });
  // An error after the response headers is also raised by the body. The no-op listener keeps it from being fatal.
  const [response] = (await once(sent.on("error", () => undefined).end(), "response")) as [IncomingMessage];
  return { status: response.statusCode, body: await text(response) };
}

function killProcesses({ leader, cgroupProcs, variable }: ProcessTarget): boolean {
  if (leader.bootId !== BOOT_ID) return true;
  const pgid = isOurs(leader) ? Number(leader.pid) : undefined;
  const hadGroup = pgid !== undefined && signalGroup(pgid, "SIGKILL");
  // Without /proc, processes that left the group cannot be found.
  if (leader.bootId === "") return !hadGroup;
  // A process of another PID namespace is listed as 0.
  const inCgroup = readOrEmpty(cgroupProcs).split("\n").map(Number).filter(Boolean);
  for (const pid of inCgroup) signalProcess(pid, "SIGKILL");
  const others = readdirSync("/proc")
    .map(Number)
    .filter((pid) => {
      const stat = pid > 0 && pid !== process.pid ? readProcessStat(pid) : undefined;
      // Zombies count as dead, as they may never be reaped. But a zombie main thread can still have running threads.
      if (stat === undefined || (stat.state === "Z" && stat.threads === 1)) return false;
      if (stat.startTicks < Number(leader.startTicks)) return false;
      return stat.group === pgid || readOrEmpty(`/proc/${pid}/environ`).split("\0").includes(variable);
    });
  for (const pid of others) signalProcess(pid, "SIGKILL");
  return inCgroup.length + others.length === 0;
}

/** Returns "" if the process or cgroup is gone, or belongs to another user. */
function readOrEmpty(path: string | undefined): string {
  try {
    return path === undefined ? "" : readFileSync(path, "utf8");
  } catch (error) {
    if (["ENOENT", "ESRCH", "ENODEV", "EACCES", "EPERM"].includes((error as NodeJS.ErrnoException).code ?? ""))
      return "";
    throw error;
  }
}
