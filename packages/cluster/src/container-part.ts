import { execFile, spawn } from "node:child_process";
import { openSync } from "node:fs";
import { promisify } from "node:util";
import { request } from "./http.ts";
import type { Door } from "./network.ts";
import type { Part, PartState, Role } from "./part.ts";
import { until } from "./until.ts";

const run = promisify(execFile);
const RPC_PORT = 4647;
/** Ten containers of a region may start at once, on however few cores there are. */
const START_TIMEOUT_MS = 180_000;

export interface ContainerPlace {
  /** `eu/server-1`. */
  readonly id: string;
  readonly region: string;
  readonly role: Role;
  /** Of docker compose. */
  readonly project: string;
  readonly http: string;
  readonly logFile: string;
  /** For others' gRPC. */
  readonly door: Door | undefined;
}

/** A container of docker compose. */
export class ContainerPart implements Part {
  readonly id: string;
  readonly name: string;
  readonly region: string;
  readonly role: Role;
  readonly http: string;
  readonly logFile: string;
  readonly #project: string;
  /** Its ID. */
  #container = "";
  readonly #door: Door | undefined;
  #state: PartState = "starting";
  #addresses: readonly string[] = [];
  #pid: number | undefined;

  constructor({ id, region, role, project, http, logFile, door }: ContainerPlace) {
    this.id = id;
    this.name = id.replace("/", "-");
    this.region = region;
    this.role = role;
    this.http = http;
    this.logFile = logFile;
    this.#project = project;
    this.#door = door;
    door?.hold();
  }

  get state(): PartState {
    return this.#state;
  }

  get rpc(): string {
    return this.#door?.address ?? "";
  }

  get pid(): number | undefined {
    return this.#pid;
  }

  /** Of the container, on each of its networks. */
  get addresses(): readonly string[] {
    return this.#addresses;
  }

  /** The engine has started it. */
  async started(): Promise<void> {
    const labels = [`com.docker.compose.project=${this.#project}`, `com.docker.compose.service=${this.name}`];
    this.#container = await docker("ps", "-aq", ...labels.flatMap((label) => ["--filter", `label=${label}`]));
    const format = "{{.State.Pid}}{{range .NetworkSettings.Networks}} {{.IPAddress}}{{end}}";
    const [pid, ...addresses] = (await docker("inspect", "-f", format, this.#container)).split(" ");
    this.#pid = Number(pid);
    this.#addresses = addresses;
    this.#state = "running";
    const [host] = addresses;
    if (host !== undefined) this.#door?.leadTo({ host, port: RPC_PORT });
    const log = openSync(this.logFile, "a");
    spawn("docker", ["logs", "-f", "--tail", "all", this.#container], { stdio: ["ignore", log, log] }).unref();
  }

  async start(): Promise<void> {
    if (this.#state === "running") return;
    this.#state = "starting";
    this.#door?.hold();
    await docker("start", this.#container);
    await this.started();
    if (this.http === "") return;
    const health = () => request("GET", `${this.http}/v1/agent/health`);
    await until(`${this.id} answers`, health, { timeoutMs: START_TIMEOUT_MS });
  }

  async stop(): Promise<void> {
    await this.#end("stopped", "stop", "-t", "15");
  }

  async kill(): Promise<void> {
    await this.#end("killed", "kill");
  }

  async pause(): Promise<void> {
    await docker("pause", this.#container);
    this.#state = "paused";
  }

  async resume(): Promise<void> {
    await docker("unpause", this.#container);
    this.#state = "running";
  }

  get directHttp(): string {
    return this.http;
  }

  crash(): Promise<void> {
    return this.kill();
  }

  freeze(): Promise<void> {
    return this.pause();
  }

  async wipe(): Promise<void> {
    throw new Error(`the disk of ${this.id} cannot be erased`);
  }

  async tasks(): Promise<never> {
    throw new Error(`the tasks of ${this.id} cannot be listed`);
  }

  async setClock(_offsetMs: number): Promise<void> {
    throw new Error(`the clock of ${this.id} cannot be set`);
  }

  async setDiskFull(_isFull: boolean): Promise<void> {
    throw new Error(`the disk of ${this.id} cannot be filled`);
  }

  async #end(state: PartState, ...command: readonly string[]): Promise<void> {
    if (this.#pid === undefined) return;
    if (this.#state === "paused") await docker("unpause", this.#container);
    this.#state = state;
    await docker(...command, this.#container);
    this.#pid = undefined;
    this.#door?.leadTo(undefined);
  }
}

/** Runs docker; resolves with what it prints, without the end of the line. */
export async function docker(...args: readonly string[]): Promise<string> {
  const { stdout } = await run("docker", args);
  return stdout.trim();
}
