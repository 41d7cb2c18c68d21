// The state machine of one process, whichever backend runs it.
//
// 1. Operations are queued, and run one at a time. Only the wait for a starting process to become ready is outside the
//    queue, so that a kill can interrupt that wait.
// 2. An operation sets its intended state at once. It ends by inspecting the backend, which may correct that state.
// 3. When the queue is empty, a local process gets its signal synchronously, so that a test can time the fault.
import { EventEmitter, once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { createMutex } from "@steppe/concurrency";
import type { ApiListener } from "../api-proxy/api-proxy.ts";
import type { AllocDir, ClusterProcess, LiveTask, ProcessState, Role } from "../process.ts";
import type { Running } from "../running.ts";
import type { ProcessPlan } from "../topology/topology.ts";
import type { Backend, Inspection } from "./backend.ts";

export interface Management {
  /** The proxy listener in front of the process's HTTP API. */
  readonly api: ApiListener | undefined;
  readonly onChange: () => void;
  /** For a process that is taken over from an earlier daemon of the cluster: its state when it was last seen. */
  readonly saved?: { readonly state: ProcessState; readonly isFrozen: boolean } | undefined;
}

/** Thirty processes may start at once, on however few cores there are. */
const START_TIMEOUT_MS = 180_000;
const STOP_GRACE_MS = 15_000;
const HALT_TIMEOUT_MS = 5_000;
/**
 * A crash or freeze gets at least this many attempts, even past `HALT_TIMEOUT_MS`, because the process that injects it
 * may have been starved of CPU for that long.
 */
const HALT_ATTEMPTS_MIN = 3;
const UP: readonly ProcessState[] = ["starting", "running", "paused"];

/** @internal */
export class ManagedProcess<B extends Backend = Backend> implements ClusterProcess {
  readonly id: string;
  readonly name: string;
  readonly region: string;
  readonly role: Role;
  readonly http: string;
  readonly rpc: string;
  readonly logFile: string;
  readonly allocDir: AllocDir;
  /** @internal What was done to it that a reset of the cluster cannot undo. */
  lastingChange: string | undefined;
  readonly #backend: B;
  readonly #management: Management;
  readonly #inOrder = createMutex();
  readonly #changes = new EventEmitter();
  /** Separate from `#isFrozen`, because the tasks of a killed agent can still be frozen. */
  #state: ProcessState;
  #isFrozen: boolean;
  #seen: Inspection = { status: "stopped" };
  #directHttp = "";
  /** Aborting this ends the grace period of every queued or running `stop`. */
  #grace = new AbortController();
  #isClosed = false;

  constructor({ id, region, role }: ProcessPlan, backend: B, management: Management) {
    this.id = id;
    this.name = id.replace("/", "-");
    this.region = region;
    this.role = role;
    this.http = management.api?.url ?? "";
    this.rpc = backend.rpc;
    this.logFile = backend.logFile;
    this.allocDir = backend.allocDir;
    this.#backend = backend;
    this.#management = management;
    this.#state = management.saved?.state ?? "stopped";
    this.#isFrozen = management.saved?.isFrozen ?? false;
    // Ignore errors here: the next operation hits the same error, and reports it to its caller.
    backend.onChange = () => void this.refresh().catch(() => undefined);
  }

  get state(): ProcessState {
    return this.#isFrozen ? "frozen" : this.#state;
  }

  get directHttp(): string {
    return this.#directHttp;
  }

  get pid(): number | undefined {
    return this.#seen.pid;
  }

  async start(signal?: AbortSignal): Promise<void> {
    await this.change(async () => {
      if (this.#isClosed) throw new Error(`the cluster of ${this.id} is closed`);
      if (this.pid !== undefined) return;
      this.#enter("starting");
      await this.#thaw();
      await this.backend.create();
    });
    const failure = (what: string): Error => new Error([`${this.id} ${what}:`, ...this.backend.lastLines].join("\n"));
    if (!(await isInTime(this.#untilStartEnds(), START_TIMEOUT_MS, signal)))
      throw signal?.aborted ? signal.reason : failure(`was not ready within ${START_TIMEOUT_MS / 1000} s`);
    if (this.#state === "starting") throw new Error(`the cluster of ${this.id} is closed`);
    if (!UP.includes(this.#state)) throw failure("exited during startup");
  }

  stop(graceMs: number = STOP_GRACE_MS): Promise<void> {
    const { signal } = this.#grace;
    return this.change(async () => {
      this.#enter("stopped");
      // Resume first, because a suspended process would not handle SIGTERM.
      await this.#thaw();
      const exited = this.backend.signal("SIGTERM");
      if (!(await isInTime(exited, graceMs, signal))) await this.backend.signal("SIGKILL");
    });
  }

  kill(): Promise<void> {
    this.#endGrace();
    return this.change(async () => {
      this.#enter("killed");
      await this.backend.signal("SIGKILL");
      await this.#thawTasks();
    });
  }

  crash(): Promise<void> {
    this.#endGrace();
    return this.#halt("crash", () => this.#powerOff());
  }

  /**
   * Finds the process and its tasks, so that the caller can suspend them together with other machines. Later operations
   * wait until `until` resolves.
   */
  reserve(until: Promise<void>): Promise<Running> {
    const found = this.#inOrder(() => this.backend.findRunning());
    void this.#inOrder(() => until);
    return found;
  }

  /** Kills the process and its tasks. Unlike `crash`, does not retry or fail if a task survives. */
  powerOff(): Promise<void> {
    this.#endGrace();
    return this.change(() => this.#powerOff());
  }

  pause(): Promise<void> {
    return this.change(async () => {
      if (this.state !== "running") throw new Error(`${this.id} cannot be paused: it is ${this.state}`);
      await this.backend.signal("SIGSTOP");
    });
  }

  freeze(): Promise<void> {
    return this.#halt("freeze", async () => {
      this.#isFrozen = true;
      // Suspend the agent first, or it would restart its tasks.
      if (this.#seen.status !== "paused") await this.backend.signal("SIGSTOP");
      await this.backend.tasks?.freeze();
    });
  }

  resume(): Promise<void> {
    return this.change(async () => {
      if (!this.#isFrozen && this.#state !== "paused")
        throw new Error(`${this.id} cannot be resumed: it is ${this.state}`);
      await this.#thaw();
    });
  }

  wipe(): Promise<void> {
    return this.change(async () => {
      const { pid, status } = await this.backend.inspect();
      if (pid !== undefined) throw new Error(`${this.id} cannot be wiped: it is ${status}`);
      this.lastingChange = `the data of ${this.id} was wiped`;
      await this.backend.remove();
    });
  }

  async tasks(): Promise<readonly LiveTask[]> {
    return (await this.backend.tasks?.list()) ?? [];
  }

  /** Updates the state from the backend. */
  refresh(): Promise<void> {
    return this.change(async () => {});
  }

  /** @internal Ends any fault that leaves the process up. */
  async recover(): Promise<void> {
    if (this.#isFrozen || this.#state === "paused") await this.resume();
  }

  /** Takes the process down, and clears any fault that would persist across a restart. */
  reset(): Promise<void> {
    return this.powerOff();
  }

  /** Waits for pending operations, and rejects later starts, so that the process cannot outlive its cluster. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#changes.emit("change");
    this.#endGrace();
    return this.#inOrder(async () => await this.backend.close?.());
  }

  /** A getter rather than a field, so that logging or serializing a process omits the backend. */
  protected get backend(): B {
    return this.#backend;
  }

  /**
   * The state to save, so that a later daemon can restore the cluster or take over its processes: `Management.saved`,
   * and the API proxy's port.
   */
  protected get snapshot(): { state: ProcessState; isFrozen: boolean; httpPort: number | undefined } {
    return { state: this.#state, isFrozen: this.#isFrozen, httpPort: this.#management.api?.port };
  }

  protected change(operation: () => Promise<void>): Promise<void> {
    return this.#inOrder(() => operation().finally(() => this.#reconcile()));
  }

  async #untilStartEnds(): Promise<void> {
    while (this.#state === "starting" && !this.#isClosed) await once(this.#changes, "change");
  }

  async #powerOff(): Promise<void> {
    this.#enter("crashed");
    await this.backend.signal("SIGKILL");
    this.#isFrozen = false;
    await this.backend.tasks?.kill();
  }

  /** Repeats the operation until nothing runs on the machine: a signal takes a moment, and a task may just have started. */
  #halt(name: string, operation: () => Promise<void>): Promise<void> {
    return this.#inOrder(async () => {
      const deadline = performance.now() + HALT_TIMEOUT_MS;
      for (let attempt = 1; ; attempt++) {
        await operation().finally(() => this.#reconcile());
        const isRunning = this.#seen.status === "running" || this.#seen.status === "starting";
        const survivors = isRunning ? ["its process"] : ((await this.backend.survivors?.()) ?? []);
        if (survivors.length === 0) return;
        if (attempt >= HALT_ATTEMPTS_MIN && performance.now() > deadline)
          throw new Error(`${name} ${this.id} did not take effect: still running: ${survivors.join(", ")}`);
        await sleep(attempt);
      }
    });
  }

  #endGrace(): void {
    this.#grace.abort();
    this.#grace = new AbortController();
  }

  async #reconcile(): Promise<void> {
    const seen = await this.backend.inspect();
    if (seen.http?.port !== this.#seen.http?.port)
      this.#directHttp = (await this.#management.api?.forwardTo(seen.http)) ?? this.#directHttp;
    this.#seen = seen;
    // If a frozen process was resumed externally, as by `docker unpause`, resume its tasks too.
    if (seen.status === "running") await this.#thawTasks();
    this.#enter(UP.includes(seen.status) || UP.includes(this.#state) ? seen.status : this.#state);
  }

  async #thaw(): Promise<void> {
    if (this.#isFrozen) await this.#thawTasks();
    if (this.#seen.status === "paused") await this.backend.signal("SIGCONT");
  }

  async #thawTasks(): Promise<void> {
    if (this.#isFrozen) await this.backend.tasks?.thaw();
    this.#isFrozen = false;
  }

  #enter(state: ProcessState): void {
    this.#state = state;
    this.#changes.emit("change");
    this.#management.onChange();
  }
}

/** Whether the promise resolves before the time is up or the signal aborts. */
async function isInTime(promise: Promise<void>, ms: number, signal?: AbortSignal): Promise<boolean> {
  const done = new AbortController();
  const late = sleep(ms, false, { signal: AbortSignal.any([signal ?? done.signal, done.signal]) }).catch(() => false);
  return await Promise.race([promise.then(() => true), late]).finally(() => done.abort());
}
