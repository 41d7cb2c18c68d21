// Runs the agent where systemd cannot: as a detached process, with a log and a PID file in its data directory.
import { spawn, spawnSync } from "node:child_process";
import { closeSync, existsSync, openSync, readFileSync, readSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { writeAtomic } from "@steppe/runtime/atomic-write";
import { processStart } from "@steppe/runtime/process-stat";
import { unlessMissing } from "@steppe/runtime/unless-missing";
import { agentCommand, LOG_LINES, type Supervisor, word } from "./supervisor.ts";

/** As under systemd. */
const STOP_MS = 90_000;
const LOG_TAIL_BYTES = 32_768;
const HOLDS_TOKEN = /steppe-(server|node|operator)-[\w-]{40}/;

export class Background implements Supervisor {
  readonly advice: string;
  readonly #args: readonly string[];
  readonly #logFile: string;
  readonly #pidFile: string;

  constructor(configDir: string, dataDir: string) {
    this.#args = ["agent", "-config", configDir];
    this.#logFile = join(dataDir, "agent.log");
    this.#pidFile = join(dataDir, "agent.pid");
    this.advice = [
      `It runs in the background, and logs to ${this.#logFile}.`,
      `  To stop it:               kill $(cat ${word(this.#pidFile)})`,
      `  To start it at boot, run: ${agentCommand(configDir)}`,
    ].join("\n");
  }

  pid(): number | undefined {
    const pid = Number(unlessMissing(() => readFileSync(this.#pidFile, "utf8")));
    // After a reboot, another process may have that ID.
    return pid > 0 && processStart(pid) !== undefined && commandLineOf(pid).includes(this.#args.join(" "))
      ? pid
      : undefined;
  }

  install(): void {}

  start(): void {
    const log = openSync(this.#logFile, "a", 0o600);
    // Tasks inherit the agent's environment. sudo copies its whole command line into SUDO_COMMAND.
    const kept = Object.entries(process.env).filter(
      ([name, value = ""]) => name !== "STEPPE_JOIN_TOKEN" && !HOLDS_TOKEN.test(value.replace(/\s/g, "")),
    );
    const agent = spawn(process.execPath, [...process.execArgv, process.argv[1] ?? "", ...this.#args], {
      detached: true,
      cwd: "/",
      env: Object.fromEntries(kept),
      stdio: ["ignore", log, log],
    });
    writeAtomic(this.#pidFile, `${agent.pid}\n`, { mode: 0o644 });
    closeSync(log);
  }

  async stop(): Promise<void> {
    const pid = this.pid();
    if (pid === undefined) return;
    process.kill(pid);
    for (const deadline = performance.now() + STOP_MS; processStart(pid, "last-thread") !== undefined; await sleep(50))
      if (performance.now() > deadline)
        throw new Error(`the agent, process ${pid}, has not stopped: end it, and repeat this command`);
  }

  lastLogLines(): string {
    const [log, tail] = [openSync(this.#logFile, "r"), Buffer.alloc(LOG_TAIL_BYTES)];
    const length = readSync(log, tail, { position: Math.max(0, statSync(this.#logFile).size - tail.length) });
    closeSync(log);
    return tail.toString("utf8", 0, length).trimEnd().split("\n").slice(-LOG_LINES).join("\n");
  }
}

function commandLineOf(pid: number): string {
  if (!existsSync("/proc/self")) return spawnSync("ps", ["-ww", "-o", "command=", "-p", `${pid}`]).stdout.toString();
  return unlessMissing(() => readFileSync(`/proc/${pid}/cmdline`, "utf8"))?.replaceAll("\0", " ") ?? "";
}
