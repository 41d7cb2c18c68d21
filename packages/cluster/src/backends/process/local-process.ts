// The backend for a process on this machine. The system chooses the process's ports, which are then read from its log.
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { removeTree } from "@steppe/runtime/remove-tree";
import type { ApiTarget } from "../../api-proxy/api-proxy.ts";
import type { Backend, Inspection, Signal } from "../../lifecycle/backend.ts";
import { ManagedProcess } from "../../lifecycle/managed-process.ts";
import type { ProxyListener, Target } from "../../links/listener.ts";
import type { LogLine } from "../../logs/log-reader.ts";
import type { AllocDir, ProcessState, Role } from "../../process.ts";
import type { Running } from "../../running.ts";
import { inThread } from "../../tasks/in-thread.ts";
import { NodeTasks } from "../../tasks/node-tasks.ts";
import { Run, type SavedRun } from "./run.ts";

/** A port at which a process accepts connections from the other processes. */
export interface Endpoint {
  /** The `host:port` that the other processes connect to. */
  readonly address: string;
  /** Where the process listens. Port 0 is any free one. */
  readonly bind: Target;
  /** The proxy listener at `address`. Absent if the other processes connect directly. */
  readonly listener?: ProxyListener;
}

/** How to run an agent or a NATS node, and how to read its log. */
export interface Program {
  /** Writes the program's configuration, and resolves with its command line. Called before each start. */
  prepare(): Promise<readonly string[]>;
  readonly env: NodeJS.ProcessEnv;
  /** The `host:port` at which other processes reach the program. */
  readonly rpc: string;
  /**
   * The program's proxy listeners, each with a function that reads from a log line the port to which the listener
   * forwards.
   */
  readonly ports: readonly { readonly listener: ProxyListener; portIn(line: LogLine): number | undefined }[];
  httpIn?(line: LogLine): ApiTarget | undefined;
  isReady(line: LogLine): boolean;
}

/**
 * The data that a later daemon of the cluster needs to take over a running process, or to restart it at the same
 * addresses. A stored format.
 */
export interface SavedProcess {
  readonly id: string;
  readonly role: Role;
  readonly state: ProcessState;
  readonly isFrozen: boolean;
  readonly process: SavedRun | undefined;
  /** The process's proxy listeners. */
  readonly doors: readonly { readonly port: number; readonly target: Target | undefined }[];
  readonly httpPort: number | undefined;
  readonly httpTarget: ApiTarget | undefined;
}

const LOG_POLL_MS = 20;
const LAST_LINES = 15;

export class LocalBackend implements Backend {
  readonly rpc: string;
  readonly logFile: string;
  readonly allocDir: AllocDir;
  readonly tasks: NodeTasks;
  readonly program: Program;
  onChange = (): void => {};
  run: Run | undefined;
  http: ApiTarget | undefined;
  readonly #dataDir: string;
  #isReady = false;
  #isPaused = false;

  constructor(folder: string, program: Program, saved: SavedProcess | undefined) {
    this.#dataDir = join(folder, "data");
    this.rpc = program.rpc;
    this.logFile = join(folder, "log");
    this.allocDir = { path: join(this.#dataDir, "alloc") };
    this.tasks = new NodeTasks(this.#dataDir);
    this.program = program;
    if (saved?.process !== undefined) this.#adopt(new Run(saved.process, this.logFile), saved);
  }

  get lastLines(): readonly string[] {
    const lines = this.run?.log.read().slice(-LAST_LINES) ?? [];
    return [this.run?.exit ?? "still running", ...lines.map((line) => JSON.stringify(line))];
  }

  async create(): Promise<void> {
    const run = Run.spawn(await this.program.prepare(), this.program.env, this.logFile);
    this.#follow(run);
    void this.#watchStart(run);
  }

  async signal(signal: Signal): Promise<void> {
    this.run?.signal(signal);
    this.#isPaused = signal === "SIGSTOP";
    if (signal === "SIGTERM" || signal === "SIGKILL") await this.run?.exited;
  }

  async inspect(): Promise<Inspection> {
    // The exit status of a process taken over from an earlier daemon is unknown, so any exit that the cluster did not
    // request counts as a failure.
    if (this.run === undefined || this.run.exit !== undefined) return { status: "failed" };
    const active = this.#isReady ? "running" : "starting";
    return { status: this.#isPaused ? "paused" : active, pid: this.run.saved.pid, http: this.http };
  }

  async survivors(): Promise<string[]> {
    const pid = this.run?.exit === undefined ? this.run?.saved.pid : undefined;
    const isActive = pid !== undefined && (await inThread("isActive", pid));
    return [...(isActive ? [`its process (PID ${pid})`] : []), ...(await this.tasks.survivors())];
  }

  async findRunning(): Promise<Running> {
    return { ...(await this.tasks.findRunning()), stopProcess: () => this.run?.signal("SIGSTOP") };
  }

  async remove(): Promise<void> {
    await this.tasks.discard();
    await removeTree(this.#dataDir);
  }

  #adopt(run: Run, { state, isFrozen, doors, httpTarget }: SavedProcess): void {
    if (run.exit !== undefined) return;
    this.#follow(run);
    this.#isPaused = isFrozen || state === "paused";
    if (state === "starting") return void this.#watchStart(run);
    this.#isReady = true;
    this.http = httpTarget;
    for (const [n, { listener }] of this.program.ports.entries()) listener.forwardTo(doors[n]?.target);
  }

  #follow(run: Run): void {
    this.run = run;
    this.http = undefined;
    this.#isReady = false;
    this.#isPaused = false;
    for (const { listener } of this.program.ports) listener.hold();
    void run.exited.then(() => {
      for (const { listener } of this.program.ports) listener.forwardTo(undefined);
      this.onChange();
    });
  }

  /**
   * Points each proxy listener at the process's port as soon as the process logs that port, because processes need each
   * other to become ready.
   */
  async #watchStart(run: Run): Promise<void> {
    const { ports, httpIn, isReady } = this.program;
    while (run.exit === undefined && !this.#isReady) {
      const lines = run.log.read();
      for (const { listener, portIn } of ports.filter(({ listener }) => listener.knownTarget === undefined)) {
        const port = lines.map(portIn).find(Boolean);
        if (port !== undefined) listener.forwardTo({ host: "127.0.0.1", port });
      }
      const http = httpIn && lines.map(httpIn).find(Boolean);
      this.#isReady = lines.some(isReady);
      if (this.#isReady || http?.port !== this.http?.port) {
        this.http = http;
        this.onChange();
      }
      await sleep(LOG_POLL_MS);
    }
  }
}

/** @internal */
export class LocalProcess extends ManagedProcess<LocalBackend> {
  /** The `host:port` at which the process itself listens, bypassing the proxy and its faults. Empty if unknown. */
  get ownAddress(): string {
    const target = this.backend.program.ports[0]?.listener.knownTarget;
    return target === undefined ? "" : `${target.host}:${target.port}`;
  }

  /** The log of the process's current or last run. */
  get lines(): readonly LogLine[] {
    return this.backend.run?.log.read() ?? [];
  }

  get saved(): SavedProcess {
    const { run, program, http } = this.backend;
    const doors = program.ports.map(({ listener }) => ({ port: listener.port, target: listener.knownTarget }));
    const process = run?.exit === undefined ? run?.saved : undefined;
    return { id: this.id, role: this.role, ...this.snapshot, process, doors, httpTarget: http };
  }
}
