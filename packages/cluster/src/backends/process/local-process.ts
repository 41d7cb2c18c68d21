import { join } from "node:path";
import { removeTree } from "@steppe/runtime/remove-tree";
import type { ApiListener } from "../../api-proxy/api-proxy.ts";
import type { ProxyListener, Target } from "../../links/proxy.ts";
import type { AllocDir, ClusterProcess, LiveTask, ProcessState, Role } from "../../process.ts";
import { NodeTasks } from "../../tasks/node-tasks.ts";
import { urlOf } from "./http-address.ts";
import type { LogLine } from "./log-line.ts";
import { PartProcess, type SavedProcess } from "./run.ts";

/** A door, and the port behind it by the part's own word. */
export interface Opening {
  readonly door: ProxyListener;
  readonly portOf: (line: LogLine) => number | undefined;
}

export interface HttpTarget extends Target {
  readonly isTls: boolean;
}

export interface ProcessOptions {
  /** `eu/server-1`. */
  readonly id: string;
  readonly region: string;
  readonly role: Role;
  readonly folder: string;
  readonly command: string;
  /** Asked before each start. */
  readonly args: () => Promise<readonly string[]>;
  readonly env?: NodeJS.ProcessEnv;
  /** Whether its cluster runs in the background. */
  readonly isHeld?: boolean;
  readonly isReady: (line: LogLine) => boolean;
  /** Where others connect to; the first is what they are told. */
  readonly openings: readonly Opening[];
  /** The proxy in front of its HTTP API. */
  readonly api?:
    | { readonly door: ApiListener; readonly targetOf: (line: LogLine) => HttpTarget | undefined }
    | undefined;
}

/** What another process needs to adopt a part, or to start it at the same addresses. */
export interface SavedPart {
  readonly id: string;
  readonly role: Role;
  readonly state: ProcessState;
  readonly isFrozen: boolean;
  readonly process: SavedProcess | undefined;
  readonly doors: readonly { readonly port: number; readonly target: Target | undefined }[];
  readonly httpPort: number | undefined;
  readonly httpTarget: HttpTarget | undefined;
}

/** For a machine that does ten other things. */
const START_TIMEOUT_MS = 180_000;
const STOP_GRACE_MS = 15_000;

export class ProcessPart implements ClusterProcess {
  readonly id: string;
  /** As it calls itself: `eu-server-1`. */
  readonly name: string;
  readonly region: string;
  readonly role: Role;
  readonly folder: string;
  readonly logFile: string;
  readonly allocDir: AllocDir;
  readonly #options: ProcessOptions;
  readonly #onChange: () => void;
  readonly #tasks: NodeTasks;
  #process: PartProcess | undefined;
  /** Of the process alone: the tasks of an agent that was killed can still be frozen. */
  #state: ProcessState = "stopped";
  #isFrozen = false;
  #httpTarget: HttpTarget | undefined;
  #starting: Promise<void> | undefined;
  /** Resolves when the process has ended and its addresses refuse connections. */
  #gone: Promise<void> | undefined;
  #isRetired = false;

  constructor(options: ProcessOptions, onChange: () => void) {
    this.id = options.id;
    this.name = options.id.replace("/", "-");
    this.region = options.region;
    this.role = options.role;
    this.folder = options.folder;
    this.logFile = join(options.folder, "log");
    this.allocDir = { path: join(options.folder, "data/alloc") };
    this.#options = options;
    this.#onChange = onChange;
    this.#tasks = new NodeTasks(join(options.folder, "data"));
  }

  get state(): ProcessState {
    if (this.#isFrozen) return "frozen";
    return ["running", "paused"].includes(this.#state) && this.pid === undefined ? "failed" : this.#state;
  }

  get http(): string {
    return this.#options.api?.door.url ?? "";
  }

  get directHttp(): string {
    return this.#httpTarget === undefined ? "" : urlOf(this.#httpTarget.host, this.#httpTarget.port);
  }

  get rpc(): string {
    return this.#options.openings[0]?.door.address ?? "";
  }

  /** `host:port` where it listens itself: who connects there passes no link of the cluster. Empty: it does not listen. */
  get ownAddress(): string {
    const target = this.#options.openings[0]?.door.knownTarget;
    return target === undefined ? "" : `${target.host}:${target.port}`;
  }

  get pid(): number | undefined {
    return this.#process?.isOver === false ? this.#process.saved.pid : undefined;
  }

  /** What its present or last process wrote. */
  get lines(): readonly LogLine[] {
    return this.#process?.lines ?? [];
  }

  get saved(): SavedPart {
    const { id, role, openings, api } = this.#options;
    return {
      id,
      role,
      state: this.#state,
      isFrozen: this.#isFrozen,
      process: this.pid === undefined ? undefined : this.#process?.saved,
      doors: openings.map(({ door }) => ({ port: door.port, target: door.knownTarget })),
      httpPort: api?.door.port,
      httpTarget: this.#httpTarget,
    };
  }

  /** Takes over the part as another process left it. */
  async adopt({ state, isFrozen, process, doors, httpTarget }: SavedPart): Promise<void> {
    const adopted = process && new PartProcess(process, this.logFile);
    this.#state = state === "starting" ? "failed" : state;
    this.#isFrozen = isFrozen;
    this.#httpTarget = httpTarget;
    if (adopted === undefined || adopted.isOver) return;
    this.#follow(adopted);
    if (state === "starting") {
      this.#state = state;
      // A failure shows in its state.
      this.#starting = this.#untilReady(adopted).catch(() => undefined);
      return;
    }
    await this.#options.api?.door.forwardTo(httpTarget);
    for (const [n, { door }] of this.#options.openings.entries()) door.forwardTo(doors[n]?.target);
  }

  async start(): Promise<void> {
    if (this.#state === "starting") return await this.#starting;
    if (this.pid !== undefined) return;
    this.#starting = this.#launch();
    await this.#starting;
  }

  async stop(graceMs: number = STOP_GRACE_MS): Promise<void> {
    if (this.#isFrozen) await this.#thaw();
    await this.#end("stopped", this.#process?.stop(graceMs));
  }

  async kill(): Promise<void> {
    await this.#end("killed", this.#process?.kill());
    if (this.#isFrozen) await this.#thaw();
  }

  async crash(): Promise<void> {
    this.#isFrozen = false;
    await this.#end("crashed", this.#process?.kill());
    await this.#tasks.kill();
  }

  /** Kills it for good: a restart that is under way must not outlive the cluster. The signal is sent synchronously. */
  async retire(): Promise<void> {
    this.#isRetired = true;
    await this.#end("killed", this.#process?.kill());
  }

  async pause(): Promise<void> {
    if (this.state !== "running") throw new Error(`${this.id} cannot be paused: it is ${this.state}`);
    this.#process?.signal("SIGSTOP");
    this.#enter("paused");
  }

  async freeze(): Promise<void> {
    this.#process?.signal("SIGSTOP");
    this.#isFrozen = true;
    this.#onChange();
    await this.#tasks.freeze();
  }

  async resume(): Promise<void> {
    if (this.#isFrozen) await this.#thaw();
    else if (this.state !== "paused") throw new Error(`${this.id} cannot be resumed: it is ${this.state}`);
    this.#process?.signal("SIGCONT");
    if (this.#state === "paused") this.#enter("running");
  }

  async wipe(): Promise<void> {
    if (this.pid !== undefined) throw new Error(`${this.id} cannot be wiped: it is ${this.state}`);
    await this.#tasks.discard();
    await removeTree(join(this.folder, "data"));
  }

  tasks(): Promise<readonly LiveTask[]> {
    return this.#tasks.list();
  }

  async #launch(): Promise<void> {
    const { command, env = {}, openings, isHeld = false } = this.#options;
    this.#enter("starting");
    try {
      if (this.#isFrozen) await this.#thaw();
      const args = await this.#options.args();
      if (this.#isRetired || this.#state !== "starting") throw new Error(`${this.id} was stopped before it started`);
      const started = PartProcess.spawn(command, args, { env, logFile: this.logFile, isHeld });
      for (const { door } of openings) door.hold();
      this.#follow(started);
      await this.#untilReady(started);
    } catch (error) {
      if (this.#state === "starting" && this.pid === undefined) this.#enter("failed");
      throw error;
    }
  }

  #follow(process: PartProcess): void {
    this.#process = process;
    this.#onChange();
    this.#gone = process.ended.then(async () => {
      for (const { door } of this.#options.openings) door.forwardTo(undefined);
      await this.#options.api?.door.forwardTo(undefined);
    });
  }

  /** Opens each door as soon as the log names its port: parts need each other to become ready. */
  async #untilReady(process: PartProcess): Promise<void> {
    const { openings, api, isReady } = this.#options;
    let http: HttpTarget | undefined;
    const look = async (lines: readonly LogLine[]): Promise<boolean> => {
      for (const { door, portOf } of openings) {
        const port = lines.map(portOf).find(Boolean);
        if (port !== undefined && door.knownTarget === undefined) door.forwardTo({ host: "127.0.0.1", port });
      }
      if (api !== undefined && http === undefined) {
        http = lines.map(api.targetOf).find(Boolean);
        this.#httpTarget = http ?? this.#httpTarget;
        if (http !== undefined) await api.door.forwardTo(http);
      }
      return lines.some(isReady);
    };
    const failure = await process.watch(look, START_TIMEOUT_MS).catch((error: Error) => error);
    if (this.#state === "starting" && this.#process === process) this.#enter(failure ? "failed" : "running");
    if (failure) throw new Error(`${this.id}: ${failure.message}`);
  }

  async #end(state: ProcessState, ending: Promise<void> | undefined): Promise<void> {
    this.#enter(state);
    await ending;
    await this.#gone;
    // A start that was interrupted must be over before the next one begins.
    await this.#starting?.catch(() => undefined);
  }

  async #thaw(): Promise<void> {
    await this.#tasks.thaw();
    this.#isFrozen = false;
    this.#onChange();
  }

  #enter(state: ProcessState): void {
    this.#state = state;
    this.#onChange();
  }
}
