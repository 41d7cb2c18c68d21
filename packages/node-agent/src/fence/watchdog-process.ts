// The watchdog process stops one allocation's tasks at the deadlines of its lease, even if the agent hangs or dies. It
// keeps the agent's last orders in memory and writes no file, so a full disk does not affect it.
import { flushCompileCache } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { killTarget, signalTarget } from "./fence-target.ts";
import { uptimeMs } from "./uptime.ts";
import type { WatchdogMessage } from "./watchdog.ts";

/** The watchdog polls the uptime, because timers do not advance while the machine is suspended. */
const POLL_MS = 50;

let orders: WatchdogMessage = JSON.parse(process.env.ORDERS ?? '{ "tasks": [] }');

// Stopping the agent by process name may signal the watchdog too, which must not leave the tasks unguarded.
for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"]) process.on(signal, () => {});
process.on("message", (message: WatchdogMessage) => {
  orders = message;
  process.send?.(message.serial, () => undefined);
});

async function watch(): Promise<void> {
  let signalledAtMs: number | undefined;
  while (process.connected || orders.tasks.length > 0) {
    await sleep(POLL_MS);
    const current = orders;
    if (uptimeMs() >= current.killAtMs) {
      const gone = await Promise.all(current.tasks.map(({ target }) => killTarget(target)));
      if (orders === current) orders = { ...current, tasks: current.tasks.filter((_, n) => !gone[n]) };
    } else if (uptimeMs() >= current.signalAtMs && signalledAtMs !== current.signalAtMs) {
      signalledAtMs = current.signalAtMs;
      for (const { target, killSignal } of current.tasks) void signalTarget(target, killSignal);
    }
  }
  process.exit(0);
}

// Save the compile cache for the next watchdog now: Node saves it on exit, but this process usually gets SIGKILL.
flushCompileCache();
void watch();
