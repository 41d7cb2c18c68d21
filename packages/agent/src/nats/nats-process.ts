// One run of nats-server, which does not outlive this process.
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import type { Logger } from "@steppe/model";
import { checkSpawn } from "@steppe/runtime/spawn";

/**
 * nats-server takes the shell's place, and a subshell ends it when the pipe on descriptor 3 closes without a word, which
 * is when the agent has died.
 */
const TIED_TO_PARENT = '(read -r _ <&3 || kill $$) >/dev/null 2>&1 & exec "$@" 3<&-';
const STOP_MS = 10_000;
/** Routes are tried every second, and probes look like failed ones. The agent itself says which servers are missing. */
const ABOUT_ROUTES = /\broute|rid:\d/i;

/** How nats-server ends when it cannot make sense of its store. */
const STORE_FAILURE = /^(Can't start JetStream|panic: )/;
/** A lack of descriptors, threads or memory, for which a good store must not be discarded. */
const EXHAUSTION = /too many open files|resource temporarily unavailable|cannot allocate memory/i;

export class NatsProcess {
  /** Resolves with the client port. Rejects, with its last words, when it ends before it takes connections. */
  readonly ready: Promise<number>;
  /** Resolves with how it ended. */
  readonly ended: Promise<string>;
  readonly #child: ChildProcess;
  #storeFailure: string | undefined;
  #hasShutDown = false;
  /** Resolves the reload that is under way. */
  #reloaded: (failure?: string) => void = () => undefined;

  constructor(binary: string, configFile: string, logger: Logger) {
    // In a group of its own: Ctrl-C must not stop it before the agent has handed its leadership over.
    const child = checkSpawn(
      spawn("/bin/sh", ["-c", TIED_TO_PARENT, "sh", binary, "-c", configFile], {
        detached: true,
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

  /** Why it ended, if the reason may be in its store. */
  get storeFailure(): string | undefined {
    return this.#storeFailure;
  }

  /** Whether JetStream has stopped in order, and so has written out its streams. */
  get hasShutDown(): boolean {
    return this.#hasShutDown;
  }

  /** Whether a signal has ended it, and not a fault of its configuration or store. */
  get wasKilled(): boolean {
    return this.#child.signalCode !== null && this.#storeFailure === undefined;
  }

  /** Has it read its configuration and certificates again. One at a time, and only once it is ready. */
  async reload(): Promise<void> {
    const failure = await new Promise<string | undefined>((resolve) => {
      this.#reloaded = resolve;
      if (!this.#child.kill("SIGHUP")) resolve("nats-server is not running");
    });
    if (failure !== undefined) throw new Error(failure);
  }

  /** Kills it, as having failed on its store, unless it is ready in time. */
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
  // The password is new at each start, and its file is private.
  if (ABOUT_ROUTES.test(text) || text.startsWith("Plaintext passwords")) return "debug";
  if (level === "INF") return /leader/i.test(text) ? "info" : "debug";
  return "warn";
}
