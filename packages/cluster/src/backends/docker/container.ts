// A part's state changes one operation at a time, and each ends by asking the engine what is true (`#sync`).
import { setTimeout } from "node:timers/promises";
import type { ApiListener } from "../../api-proxy/api-proxy.ts";
import { docker, type Inspection, inspect, isUp } from "../../host/docker.ts";
import { request } from "../../http/request.ts";
import type { AllocDir, ClusterProcess, LiveTask, ProcessState, Role } from "../../process.ts";
import { createSerial } from "../../serial.ts";
import { ContainerNodeTasks } from "../../tasks/container-tasks.ts";
import { until } from "../../until.ts";
import { partArguments, type Site } from "./create-arguments.ts";
import { defaultImages, ensureImage } from "./images.ts";
import { LogFollower } from "./log-follower.ts";
import { stateOf } from "./part-state.ts";
import { hasDisk, linkAddresses, type PartPlan } from "./plan.ts";
import type { Router } from "./router/router.ts";
import { fixedAddress } from "./subnet.ts";

/** Thirty containers may start at once, on however few cores there are. */
const START_TIMEOUT_MS = 180_000;
const STOP_TIMEOUT_S = "15";
/** Longer than `deploy/clock.cjs` keeps an offset. */
const CLOCK_DELAY_MS = 110;

export interface SavedPart {
  readonly state: ProcessState;
  readonly httpPort: number;
  /** Undefined: the default. */
  readonly image: string | undefined;
}

export interface PartContext {
  readonly site: Site;
  readonly router: Router;
  readonly api: ApiListener | undefined;
  readonly logFile: string;
  /** Asked before each start. */
  readonly files: () => Readonly<Record<string, string>>;
  readonly onChange: () => void;
}

/** A part of a `ContainerCluster`. Members without a description are as in `ClusterProcess`. */
export class ContainerProcess implements ClusterProcess {
  readonly id: string;
  readonly name: string;
  readonly region: string;
  readonly role: Role;
  readonly http: string;
  readonly rpc: string;
  readonly logFile: string;
  /** The name of its Docker container. */
  readonly container: string;
  /** Its IP address on the cluster's network, which never changes. Use `cluster.connect` to reach it. */
  readonly address: string;
  readonly allocDir: AllocDir;
  readonly #plan: PartPlan;
  readonly #context: PartContext;
  readonly #tasks: ContainerNodeTasks | undefined;
  readonly #inOrder = createSerial();
  #state: ProcessState;
  #beforeFreeze: ProcessState = "killed";
  #image: string | undefined;
  #status = "removed";
  #startedAt = "";
  #finishedAt = "0";
  #pid: number | undefined;
  #directHttp = "";
  #log: LogFollower | undefined;
  #isReleased = false;

  /** @internal */
  constructor(plan: PartPlan, { state, image }: SavedPart, context: PartContext) {
    const { project, subnet } = context.site;
    this.id = plan.id;
    this.name = plan.name;
    this.region = plan.region;
    this.role = plan.role;
    this.http = context.api?.url ?? "";
    this.rpc = linkAddresses(plan)[0] ?? "";
    this.logFile = context.logFile;
    this.container = project.nameOf(plan.name);
    this.address = fixedAddress(subnet, plan.index);
    this.allocDir = { container: this.container, path: "/data/alloc" };
    this.#plan = plan;
    this.#context = context;
    // Nobody waits any more for a start that an earlier holder began.
    this.#state = state === "starting" ? "running" : state;
    this.#image = image;
    if (plan.role === "client") this.#tasks = new ContainerNodeTasks(this.container);
  }

  get state(): ProcessState {
    return this.#state;
  }

  get directHttp(): string {
    return this.#directHttp;
  }

  /** The PID on the Docker host, which may be a virtual machine. */
  get pid(): number | undefined {
    return this.#pid;
  }

  /** @internal */
  get saved(): SavedPart {
    return { state: this.#state, httpPort: this.#context.api?.port ?? 0, image: this.#image };
  }

  async start(signal?: AbortSignal): Promise<void> {
    await this.#change(async () => {
      if (this.#pid !== undefined) return this.#state;
      const { router, site, files } = this.#context;
      await router.call("writeFiles", this.name, files());
      if (this.#status === "removed") await docker("create", ...partArguments(this.#plan, site, this.#image));
      else await this.#tasks?.thaw();
      await docker("start", this.container);
      return "starting";
    });
    const isSettled = (): Promise<boolean> | boolean =>
      this.#isReleased || this.#state !== "starting" || this.#isReady();
    await until(`${this.id} has started`, isSettled, { timeoutMs: START_TIMEOUT_MS, pauseMs: 100, signal });
    if (this.#pid === undefined)
      throw new Error(`${this.id} exited during startup:\n${this.#log?.lastLines.join("\n")}`);
    if (this.#state === "starting") this.#setState("running");
  }

  stop(): Promise<void> {
    return this.#change(async () => {
      await this.#thaw();
      await this.#ifUp("stop", "-t", STOP_TIMEOUT_S);
      return "stopped";
    });
  }

  /** Kills the container, including tasks that run inside it. Tasks of the docker driver keep running. */
  kill(): Promise<void> {
    return this.#change(async () => {
      await this.#ifUp("kill");
      await this.#tasks?.thaw();
      return "killed";
    });
  }

  crash(): Promise<void> {
    return this.#change(async () => {
      await this.#ifUp("kill");
      await this.#tasks?.kill();
      return "crashed";
    });
  }

  pause(): Promise<void> {
    return this.#change(async () => {
      if (this.#status !== "running") throw new Error(`${this.id} cannot be paused: it is ${this.#state}`);
      await docker("pause", this.container);
      return "paused";
    });
  }

  freeze(): Promise<void> {
    return this.#change(async () => {
      if (this.#status === "running") await this.#ifUp("pause");
      await this.#tasks?.freeze();
      if (this.#state !== "frozen") this.#beforeFreeze = this.#state;
      return "frozen";
    });
  }

  resume(): Promise<void> {
    return this.#change(async () => {
      const state = this.#state;
      if (state !== "paused" && state !== "frozen") throw new Error(`${this.id} cannot be resumed: it is ${state}`);
      await this.#thaw();
      return this.#pid === undefined ? this.#beforeFreeze : "running";
    });
  }

  wipe(): Promise<void> {
    return this.#change(async () => {
      if (isUp(await inspect(this.container))) throw new Error(`${this.id} cannot be wiped while it is running`);
      await this.#tasks?.kill();
      if (hasDisk(this)) await this.#context.router.call("wipe", this.name);
      return this.#state;
    });
  }

  async tasks(): Promise<readonly LiveTask[]> {
    return (await this.#tasks?.list()) ?? [];
  }

  async setClock(offsetMs: number): Promise<void> {
    if (this.role === "nats")
      throw new Error(`the clock of ${this.id} cannot be set: nats-server uses the kernel's clock`);
    await this.#context.router.call("writeFiles", this.name, { "clock-offset": String(Math.round(offsetMs)) });
    await setTimeout(CLOCK_DELAY_MS);
  }

  /**
   * Fills or frees its disk. Freeing it restarts the part if it has failed, or if it is a NATS node that hit the full
   * disk and would otherwise keep refusing writes.
   */
  async setDiskFull(isFull: boolean): Promise<void> {
    if (hasDisk(this)) await this.#context.router.call("setDiskFull", this.name, isFull);
    const isStuck = this.role === "nats" && this.#state === "running" && this.#log?.sawFullDisk;
    if (isFull || !(isStuck || this.#state === "failed")) return;
    await this.stop();
    await this.start();
  }

  /** Runs a command in the container and resolves with its output. Rejects unless it exits with 0. */
  exec(...command: readonly string[]): Promise<string> {
    return docker("exec", this.container, ...command);
  }

  /** Restarts it from another image, with the same data and addresses. Default: this installation of Steppe. */
  async replaceImage(image?: string): Promise<void> {
    await ensureImage(image ?? defaultImages()[this.role === "nats" ? "nats" : "steppe"], {});
    await this.stop();
    await this.#change(async () => {
      if (this.#status !== "removed") await docker("rm", "--volumes", this.container);
      this.#image = image;
      return "stopped";
    });
    await this.start();
  }

  /** Updates its state from Docker, unless `status` equals the container's last known status. */
  async refresh(status?: string): Promise<void> {
    const isUnwatched = this.#pid !== undefined && this.#log?.isOver;
    if (status !== this.#status || isUnwatched) await this.#change(async () => this.#state);
  }

  /** @internal Stops watching the container, once the operations under way have ended. */
  release(): Promise<void> {
    this.#isReleased = true;
    return this.#inOrder(async () => {
      this.#log?.stop();
      await this.#log?.ended;
    });
  }

  /** `act` resolves with the state that it meant to bring about. */
  #change(act: () => Promise<ProcessState>): Promise<void> {
    return this.#inOrder(async () => {
      if (this.#isReleased) throw new Error(`the cluster of ${this.id} is closed`);
      let intended = this.#state;
      try {
        intended = await act();
      } finally {
        await this.#sync(intended);
      }
    });
  }

  async #sync(intended: ProcessState): Promise<void> {
    const now = await inspect(this.container);
    const { router, api } = this.#context;
    const hasRun = now.status !== "removed" && now.status !== "created";
    if (hasRun && now.startedAt !== this.#startedAt) await this.#follow(now);
    if (!isUp(now)) await this.#log?.drain();
    this.#status = now.status;
    this.#finishedAt = now.finishedAt;
    this.#pid = isUp(now) ? now.pid : undefined;
    const port = isUp(now) ? now.publishedPort : 0;
    if (port !== 0) this.#directHttp = `http://127.0.0.1:${port}`;
    this.#setState(stateOf(intended, now));
    await api?.forwardTo(port === 0 ? undefined : { host: "127.0.0.1", port });
    // A router that is down leads nowhere, and is told about every part when it is back.
    await router.call("setUp", this.id, isUp(now)).catch((error: unknown) => {
      if (isUp(now)) throw error;
    });
  }

  async #follow(now: Inspection): Promise<void> {
    await this.#log?.drain();
    // From the end of its previous run: the engine may note the start only after the first lines.
    const since = isUp(now) ? now.finishedAt : this.#finishedAt;
    this.#log = new LogFollower(this.container, this.logFile, this.#log && since);
    this.#startedAt = now.startedAt;
    // A failure shows again at the next refresh, which somebody awaits.
    this.#log.ended.then(() => this.refresh()).catch(() => undefined);
  }

  async #isReady(): Promise<boolean> {
    await this.refresh(this.#status);
    if (this.http === "") return this.#log?.sawReady || /warn|error|off/i.test(String(this.#plan.config.log_level));
    await request("GET", `${this.#directHttp}/v1/agent/health`, undefined, { timeoutMs: 5_000 });
    return true;
  }

  async #thaw(): Promise<void> {
    await this.#tasks?.thaw();
    if (this.#status === "paused") await this.#ifUp("unpause");
  }

  /** The container may end by itself at any moment. */
  async #ifUp(...command: readonly string[]): Promise<void> {
    await docker(...command, this.container).catch(async (error: unknown) => {
      if (isUp(await inspect(this.container))) throw error;
    });
  }

  #setState(state: ProcessState): void {
    this.#state = state;
    this.#context.onChange();
  }
}
