import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { ignoreStatus, type Variable } from "@steppe/api-client";
import { type Api, apiCommand } from "../api/connection.ts";
import { UsageError } from "../command-line.ts";
import { secondsOf } from "../duration.ts";
import { flag } from "../flag.ts";

const SIGNALS = ["SIGINT", "SIGTERM"] as const;

export const lock = apiCommand({
  usage: "var lock [options] PATH COMMAND [ARGUMENT …]",
  description: `Acquires the lock on a variable, runs a command while holding it, and exits with the command's exit
  code. Waits if the lock is held, and kills the command if the lock cannot be renewed. Options must come before PATH.`,
  flags: {
    ttl: flag.text("DURATION", "How long the lock lasts without renewal. Default: 15s."),
    delay: flag.text("DURATION", "How long an expired lock cannot be acquired again. Default: 15s."),
    backoff: flag.text("DURATION", "Time between attempts to acquire the lock. Default: 1s."),
    "early-return": flag.switch("Exit with 0, without running the command, if the lock is held."),
    shell: flag.negatable("Run the command directly, not through $SHELL."),
    verbose: flag.switch("Report each step on standard error."),
  },
  flagsFirst: true,
  async run({ api, flags, names: [Path, ...command] }) {
    if (Path === undefined || command.length === 0) throw new UsageError("PATH and COMMAND are required");
    const say = (text: string) => flags.verbose && process.stderr.write(`${text}\n`);
    const ttlMs = secondsOf("ttl", flags.ttl ?? "15s") * 1000;
    const backoffMs = secondsOf("backoff", flags.backoff ?? "1s") * 1000;
    const Lock = { TTL: `${ttlMs}ms`, LockDelay: `${secondsOf("delay", flags.delay ?? "15s")}s` };
    let held = await acquire(api, Path, Lock);
    for (; held === undefined; held = await acquire(api, Path, Lock)) {
      say("Lock is held by another client");
      if (flags["early-return"]) return 0;
      await delay(backoffMs);
    }
    say("Lock acquired");
    const body = { Path, Lock: held.Lock };
    const change = (operation: string) =>
      api.call("PUT /v1/var/{id}", { id: Path, body, query: { [operation]: true }, timeoutMs: ttlMs / 4 });
    try {
      const argv = flags.shell ? [process.env.SHELL || "/bin/sh", "-c", command.join(" ")] : command;
      return await runRenewing(argv, () => change("lock-renew"), ttlMs);
    } finally {
      // If the release fails, the lock expires by itself.
      await change("lock-release").then(
        () => say("Lock released"),
        ({ message }: Error) => say(`Lock not released: ${message}`),
      );
    }
  },
});

/**
 * Undefined if another client holds the lock. Acquiring the lock writes the variable, so the request repeats the
 * variable's current items.
 */
async function acquire(api: Api, Path: string, Lock: object): Promise<Variable | undefined> {
  const { Items } = (await api.call("GET /v1/var/{id}", { id: Path }).catch(ignoreStatus(404))) ?? {};
  const request = { id: Path, body: { Path, Items, Lock }, query: { "lock-acquire": true } } as const;
  return await api.call("PUT /v1/var/{id}", request).catch(ignoreStatus(409));
}

/** Runs the command and renews the lock. Two failed renewals in a row kill the command before the lock expires. */
async function runRenewing(
  [program = "", ...args]: readonly string[],
  renew: () => Promise<unknown>,
  ttlMs: number,
): Promise<number> {
  const child = spawn(program, args, { stdio: "inherit" });
  for (const signal of SIGNALS) process.on(signal, () => child.kill(signal));
  const lost = Promise.withResolvers<never>();
  const timer = setInterval(() => renew().catch(renew).catch(lost.reject), ttlMs / 3);
  try {
    const [code] = await Promise.race([once(child, "exit"), lost.promise]);
    return code ?? 1;
  } catch (cause) {
    if (!child.kill("SIGKILL")) throw cause;
    throw new Error(`the lock was lost, so the command was killed: ${(cause as Error).message}`, { cause });
  } finally {
    clearInterval(timer);
  }
}
