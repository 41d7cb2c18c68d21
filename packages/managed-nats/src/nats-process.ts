// One run of nats-server, which does not outlive this process.
import { type ChildProcess, spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import type { Logger } from "@steppe/model";
import { checkSpawn } from "@steppe/runtime/spawn";

/**
 * A shell script that execs nats-server, and leaves a subshell reading the pipe on descriptor 3. If the agent dies, the
 * pipe closes without data, and the subshell kills nats-server.
 */
const TIED_TO_PARENT = '(read -r _ <&3 || kill $$) >/dev/null 2>&1 & exec "$@" 3<&-';
/** It shares the machine with its agent. With a thread for every core, Go's idle ones spin while they look for work. */
const NATS_CORES = Math.ceil(availableParallelism() / 2);
const STOP_MS = 10_000;
/**
 * Matches log lines about routes, which are noise: NATS retries routes every second, and logs the connections of
 * `probe.ts` as failed routes. The agent itself reports which servers are missing.
 */
const ABOUT_ROUTES = /\broute|rid:\d/i;

/** Matches the lines that nats-server logs when it exits because it cannot read its store. */
const STORE_FAILURE = /^(Can't start JetStream|panic: )/;
/** A lack of descriptors, threads or memory, for which a good store must not be discarded. */
const EXHAUSTION = /too many open files|resource temporarily unavailable|cannot allocate memory/i;

export class NatsProcess {
  /** Resolves with the client port. Rejects with the last log line if the process exits before it is ready. */
  readonly ready: Promise<number>;
  /** Resolves when the process has exited, with the signal, exit code or spawn error as text. */
  readonly ended: Promise<string>;
  readonly #child: ChildProcess;
  #storeFailure: string | undefined;
  #hasShutDown = false;
  /** Resolves the reload that is under way. */
  #reloaded: (failure?: string) => void = () => undefined;

  constructor(binary: string, configFile: string, logger: Logger) {
    // A separate process group, so that Ctrl-C does not stop nats-server before the agent has transferred leadership.
    const child = checkSpawn(
      spawn("/bin/sh", ["-c", TIED_TO_PARENT, "sh", binary, "-c", configFile], {
        detached: true,
        env: { GOMAXPROCS: String(NATS_CORES), ...process.env },
        stdio: ["ignore", "ignore", "pipe", "pipe"],
      }),
    );
    this.#child = child;
    const ready = Promise.withResolvers<number>();
    this.ready = ready.promise;
    let [last, port] = ["", 0];
    createInterface({ input: child.stderr as Readable }).on("line", (line) => {
      const [, level = "ERR", text = line] = /^\[\d+\] \[(\w+)\] (.*)/.exec(line) ?? [];
      last = text;
      if (STORE_FAILURE.test(text) && !EXHAUSTION.test(text)) this.#storeFailure ??= text;
      logger[levelOf(level, text)]({ nats: true }, text);
      if (text.startsWith("Listening for client connections")) port = Number(text.split(":").at(-1));
      else if (text === "Server is ready") ready.resolve(port);
      else if (text === "JetStream Shutdown") this.#hasShutDown = true;
      else if (text.startsWith("Reloaded server configuration")) this.#reloaded();
      else if (text.startsWith("Failed to reload server configuration")) this.#reloaded(text);
    });
    const tie = child.stdio[3] as Writable;
    child.once("exit", () => tie.on("error", () => undefined).end("ended\n"));
    this.ended = new Promise((resolve) => {
      child.once("error", (error) => resolve(error.message));
      child.once("close", (code, signal) => resolve(signal ?? `exit code ${code}: ${last}`));
    });
    void this.ended.then((how) => {
      ready.reject(new Error(`nats-server did not start (${how})`));
      this.#reloaded(`nats-server exited (${how})`);
    });
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** Why the process exited, if its store may be the cause. */
  get storeFailure(): string | undefined {
    return this.#storeFailure;
  }

  /** Whether JetStream has shut down cleanly, and so has flushed its streams. */
  get hasShutDown(): boolean {
    return this.#hasShutDown;
  }

  /** Whether a signal ended the process, as opposed to a problem with its configuration or store. */
  get wasKilled(): boolean {
    return this.#child.signalCode !== null && this.#storeFailure === undefined;
  }

  /** Makes nats-server reread its configuration and certificates. Call it only after `ready`, and not concurrently. */
  async reload(): Promise<void> {
    const failure = await new Promise<string | undefined>((resolve) => {
      this.#reloaded = resolve;
      if (!this.#child.kill("SIGHUP")) resolve("nats-server is not running");
    });
    if (failure !== undefined) throw new Error(failure);
  }

  /** Unless the process is ready within `limitMs`, kills it and blames its stored data by setting `storeFailure`. */
  limitStart(limitMs: number): void {
    const late = setTimeout(() => {
      this.#storeFailure ??= `it was not ready after ${Math.round(limitMs / 1000)} s`;
      this.kill();
    }, limitMs);
    const cancel = (): void => clearTimeout(late);
    this.ready.then(cancel, cancel);
  }

  kill(): void {
    this.#child.kill("SIGKILL");
  }

  async stop(): Promise<void> {
    this.#child.kill("SIGTERM");
    const late = setTimeout(() => this.kill(), STOP_MS);
    await this.ended;
    clearTimeout(late);
  }
}

function levelOf(level: string, text: string): "debug" | "info" | "warn" | "error" {
  if (level === "FTL" || text.startsWith("Failed to reload")) return "error";
  // The warning about plaintext passwords is harmless: the password is new at each start, and its file is private.
  if (ABOUT_ROUTES.test(text) || text.startsWith("Plaintext passwords")) return "debug";
  if (level === "INF") return /leader/i.test(text) ? "info" : "debug";
  return "warn";
}
