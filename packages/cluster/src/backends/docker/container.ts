// The backend for a process in a Docker container.
import { setTimeout as sleep } from "node:timers/promises";
import { OWNER_SECRET } from "@steppe/runtime/owner";
import {
  type ContainerInspection,
  docker,
  dockerWith,
  inspect,
  isUp,
  LONG,
  pauseContainer,
} from "../../host/docker.ts";
import { request } from "../../http/request.ts";
import type { Backend, Inspection, Signal } from "../../lifecycle/backend.ts";
import { ManagedProcess } from "../../lifecycle/managed-process.ts";
import type { AllocDir, ClusterProcess, ProcessState } from "../../process.ts";
import type { Running } from "../../running.ts";
import { ContainerNodeTasks } from "../../tasks/container-tasks.ts";
import type { Router } from "./container-links.ts";
import { type Engine, processArguments } from "./create-arguments.ts";
import { defaultImages, ensureImage } from "./images.ts";
import { LogFollower } from "./log-follower.ts";
import { ownerSecretIn } from "./owner-secret.ts";
import { type ContainerPlan, hasApi, hasDisk, linkAddresses } from "./plan.ts";
import { fixedAddress } from "./subnet.ts";

/** A container's entry in the saved cluster state. Later releases must be able to read this format. */
export interface SavedContainer {
  readonly state: ProcessState;
  readonly httpPort: number;
  /** Undefined for the default image. */
  readonly image: string | undefined;
}

export interface ContainerSetup {
  readonly plan: ContainerPlan;
  readonly engine: Engine;
  readonly router: Router;
  readonly logFile: string;
  readonly image: string | undefined;
  /** Returns the container's configuration files, by name. Called before each start. */
  readonly files: () => Readonly<Record<string, string>>;
}

/** The Docker command for each signal. Unlike a signal to the main process, these affect the whole container. */
const COMMANDS: Readonly<Record<Signal, (container: string) => Promise<string>>> = {
  // 60 s exceeds any grace period of the caller, which sends SIGKILL itself when that period ends.
  SIGTERM: (container) => docker("stop", "-t", "60", container),
  SIGKILL: (container) => docker("kill", container),
  SIGSTOP: pauseContainer,
  SIGCONT: (container) => docker("unpause", container),
};
const EXIT_STATUSES: Readonly<Record<number, Inspection["status"]>> = { 0: "stopped", 137: "killed", 143: "stopped" };
const READY_POLL_MS = 100;
/** How long a new clock offset needs to take effect: slightly longer than `deploy/clock.cjs` caches the offset. */
const CLOCK_DELAY_MS = 110;

/** @internal */
export class ContainerBackend implements Backend {
  readonly name: string;
  readonly rpc: string;
  readonly logFile: string;
  readonly allocDir: AllocDir;
  readonly tasks: ContainerNodeTasks | undefined;
  readonly setup: ContainerSetup;
  onChange = (): void => {};
  image: string | undefined;
  log: LogFollower | undefined;
  /** The result of the last inspection. */
  seen: Pick<ContainerInspection, "status" | "startedAt" | "finishedAt"> = {
    status: "removed",
    startedAt: "",
    finishedAt: "0",
  };
  readonly #secret: string;
  #isStarting = false;
  #isClosed = false;

  constructor(setup: ContainerSetup) {
    const { plan, engine } = setup;
    this.name = engine.project.nameOf(plan.name);
    this.rpc = linkAddresses(plan)[0] ?? "";
    this.logFile = setup.logFile;
    this.allocDir = { container: this.name, path: "/data/alloc" };
    this.tasks = plan.role === "client" ? new ContainerNodeTasks(this.name) : undefined;
    this.setup = setup;
    this.image = setup.image;
    this.#secret = ownerSecretIn(engine.project.folder);
  }

  get lastLines(): readonly string[] {
    return this.log?.lastLines ?? [];
  }

  async create(): Promise<void> {
    const { plan, engine, router, files } = this.setup;
    await router.client.call("writeFiles", plan.name, { ...files(), [OWNER_SECRET]: this.#secret });
    if (this.seen.status === "removed") await docker("create", ...processArguments(plan, engine, this.image));
    await docker("start", this.name);
    this.#isStarting = true;
  }

  async signal(signal: Signal): Promise<void> {
    this.#checkOpen();
    await COMMANDS[signal](this.name).catch(async (error: unknown) => {
      // The container may exit by itself at any moment.
      if (isUp(await inspect(this.name))) throw error;
    });
  }

  async inspect(): Promise<Inspection> {
    this.#checkOpen();
    const now = await inspect(this.name);
    const hasRun = now.status !== "removed" && now.status !== "created";
    if (hasRun && now.startedAt !== this.seen.startedAt) await this.#follow(now);
    if (!isUp(now)) await this.log?.drain();
    await this.#fenceSingletons(this.seen.status, now.status);
    this.seen = now;
    this.#isStarting &&= isUp(now);
    // The router container proxies all connections between processes. Ignore a failure to notify it of an exit: a
    // stopped router forwards nothing anyway, and receives every process's state after it restarts.
    const setUp = async () => this.setup.router.client.call("setUp", this.setup.plan.id, isUp(now));
    await setUp().catch((error: unknown) => {
      if (isUp(now)) throw error;
    });
    if (!isUp(now)) return { status: EXIT_STATUSES[now.exitCode] ?? "failed" };
    const active = this.#isStarting ? "starting" : "running";
    const http =
      now.publishedPort === 0 ? undefined : { host: "127.0.0.1", port: now.publishedPort, secret: this.#secret };
    return { status: now.status === "paused" ? "paused" : active, pid: now.pid, http };
  }

  async findRunning(): Promise<Running> {
    this.#checkOpen();
    const tasks = (await this.tasks?.findRunning()) ?? [];
    // A crash must first pause an agent that has docker tasks, or the agent could see them end and report them as
    // failed.
    const own = this.seen.status === "running" ? [{ id: this.name, needsPause: tasks.length > 0 }] : [];
    return { containers: [...own, ...tasks] };
  }

  async remove(): Promise<void> {
    const { plan, router } = this.setup;
    await this.tasks?.kill();
    if (hasDisk(plan)) await router.client.call("wipe", plan.name);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.log?.stop();
  }

  /**
   * Pauses, resumes or kills singletons' docker tasks along with the node's container, because the watchdog that stops
   * those tasks when their lease expires runs inside that container. Tasks that are plain processes also run inside it,
   * and so are paused or killed with it anyway.
   */
  async #fenceSingletons(before: string, status: string): Promise<void> {
    const singletons =
      this.setup.engine.plan.dockerJobs && isUp({ status: before }) ? this.tasks?.singletons : undefined;
    if (status === before) return;
    if (status === "paused") await singletons?.freeze();
    else if (status === "running") await singletons?.thaw();
    else await singletons?.kill();
  }

  /** A closed backend must not touch its container: after a suspend, a restored cluster may be using it. */
  #checkOpen(): void {
    if (this.#isClosed) throw new Error(`the cluster of ${this.setup.plan.id} is closed`);
  }

  async #follow(now: ContainerInspection): Promise<void> {
    await this.log?.drain();
    // Follow the log from the container's previous exit, because Docker's start time may be later than the first log
    // lines.
    const since = isUp(now) ? now.finishedAt : this.seen.finishedAt;
    const log = new LogFollower(this.name, this.logFile, this.log && since);
    this.log = log;
    void log.ended.then(() => this.onChange());
    if (this.#isStarting) void this.#watchStart(log, now.publishedPort);
  }

  async #watchStart(log: LogFollower, port: number): Promise<void> {
    const { plan } = this.setup;
    const isReady = async (): Promise<boolean> => {
      if (!hasApi(plan)) return log.sawReady || /warn|error|off/i.test(String(plan.config.log_level));
      const health = request("GET", `http://127.0.0.1:${port}/v1/agent/health`, undefined, { timeoutMs: 5_000 });
      return (await health.catch(() => undefined)) !== undefined;
    };
    const isCurrent = (): boolean => this.#isStarting && this.log === log && !this.#isClosed;
    while (isCurrent() && !(await isReady())) await sleep(READY_POLL_MS);
    if (!isCurrent()) return;
    this.#isStarting = false;
    this.onChange();
  }
}

/**
 * A process of a `ContainerCluster`, with all members of `ClusterProcess`. Its `pid` is on the Docker host, which may
 * be a virtual machine. `kill()` and `pause()` also hit the tasks inside its container. A task of the docker driver has
 * its own container, which they hit only if the task belongs to a singleton: the watchdog that would stop that task is
 * hit too.
 */
export class ContainerProcess extends ManagedProcess<ContainerBackend> implements ClusterProcess {
  #isClockSet = false;
  #isDiskFull = false;

  /** The name of its Docker container. */
  get container(): string {
    return this.backend.name;
  }

  /** Its IP address on the cluster's network, which never changes. Use `cluster.connect` to reach it. */
  get address(): string {
    const { engine, plan } = this.backend.setup;
    return fixedAddress(engine.subnet, plan.index);
  }

  /** @internal */
  get saved(): SavedContainer {
    return { state: this.state, httpPort: this.snapshot.httpPort ?? 0, image: this.backend.image };
  }

  /** Shifts its wall clock; 0 restores the real time. */
  async setClock(offsetMs: number): Promise<void> {
    if (this.role === "nats")
      throw new Error(`the clock of ${this.id} cannot be set: nats-server uses the kernel's clock`);
    this.#isClockSet = offsetMs !== 0;
    await this.backend.setup.router.client.call("writeFiles", this.name, {
      "clock-offset": String(Math.round(offsetMs)),
    });
    await sleep(CLOCK_DELAY_MS);
  }

  /**
   * Fills or frees its disk. Freeing it restarts the process if it has failed, or if it is a NATS node that hit the full
   * disk and would otherwise keep rejecting writes.
   */
  async setDiskFull(isFull: boolean): Promise<void> {
    this.#isDiskFull = isFull;
    if (hasDisk(this)) await this.backend.setup.router.client.call("setDiskFull", this.name, isFull);
    const isStuck = this.role === "nats" && this.state === "running" && this.backend.log?.sawFullDisk;
    if (isFull || !(isStuck || this.state === "failed")) return;
    await this.stop();
    await this.start();
  }

  /** Runs a command in the container and resolves with its output. Rejects unless it exits with 0 within an hour. */
  exec(...command: readonly string[]): Promise<string> {
    return dockerWith(LONG, "exec", this.container, ...command);
  }

  /** Restarts it from another image, with the same data and addresses. Default: this installation of Steppe. */
  async replaceImage(image?: string): Promise<void> {
    await ensureImage(image ?? defaultImages()[this.role === "nats" ? "nats" : "steppe"], {});
    this.lastingChange = `the image of ${this.id} was replaced`;
    await this.stop();
    await this.change(async () => {
      if (this.backend.seen.status !== "removed") await docker("rm", "--volumes", this.container);
      this.backend.image = image;
    });
    await this.start();
  }

  /** Updates its state from Docker, unless `status` equals the container's last known status. */
  override async refresh(status?: string): Promise<void> {
    const { seen, log } = this.backend;
    // A Docker inspection in progress may have recorded an exit in `seen`, but not yet in `this.state`. In that case
    // `pid` is still set.
    const hasExited = this.pid !== undefined && (!isUp(seen) || log?.isOver);
    if (status !== seen.status || hasExited) await super.refresh();
  }

  /** @internal */
  override async recover(): Promise<void> {
    await super.recover();
    if (this.#isClockSet) await this.setClock(0);
    if (this.#isDiskFull) await this.setDiskFull(false);
  }

  /** @internal */
  override async reset(): Promise<void> {
    await super.reset();
    await this.setDiskFull(false);
    if (this.role !== "nats") await this.setClock(0);
  }
}
