// What a scenario can do on one system, and the record of what it observed there.
import { execFile } from "node:child_process";
import { DEADLINE_MS, until } from "@steppe/runtime/internal";
import { CHEAPER_GO } from "../integrations/real-programs.ts";
import { type Answer, call, type Json, watchUntil } from "../support/api.ts";
import { normalize } from "./compare.ts";
import { type JobParts, jobFile, NO_RETRY, STDOUT } from "./job-file.ts";
import { ENVIRONMENT, NOMAD, type RegionName, type System } from "./systems.ts";

export interface CommandOptions {
  readonly stdin?: string;
  /** The region whose server gets the request. Default "east". */
  readonly via?: RegionName;
  /** Run `steppe` on Steppe. By default both systems get Nomad's command. */
  readonly ownCommand?: boolean;
}

export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export class Session {
  readonly observed: Map<string, unknown> = new Map();
  /** Each scenario has its own namespace, so that it sees no job or variable of another scenario. */
  readonly namespace: string;
  readonly system: System;
  /** The region whose server gets the HTTP requests. They are always for "east". */
  readonly #entry: RegionName;

  constructor(system: System, namespace: string, entry: RegionName = "east") {
    this.system = system;
    this.namespace = namespace;
    this.#entry = entry;
  }

  via(entry: RegionName): Session {
    return new Session(this.system, this.namespace, entry);
  }

  /** Records a value that must be the same on both systems. */
  observe(label: string, value: unknown): void {
    if (this.observed.has(label)) throw new Error(`"${label}" is observed twice: give each its own label`);
    this.observed.set(label, normalize(value, this.system.folder));
  }

  /** Runs a command, whatever its exit code. As text, the arguments are split at spaces. */
  attempt(args: string | readonly string[], options: CommandOptions = {}): Promise<CommandResult> {
    const [program = "", ...first] = options.ownCommand ? this.system.command : [NOMAD];
    const words = typeof args === "string" ? args.split(" ").filter(Boolean) : args;
    const env = {
      ...ENVIRONMENT,
      ...CHEAPER_GO,
      NOMAD_ADDR: this.system.http[options.via ?? "east"],
      NOMAD_NAMESPACE: this.namespace,
    };
    const settings = { env, timeout: DEADLINE_MS, killSignal: "SIGKILL" } as const;
    return new Promise((resolve, reject) => {
      const child = execFile(program, [...first, ...words], settings, (error, stdout, stderr) => {
        const code = error === null ? 0 : error.code;
        if (typeof code === "number") resolve({ code, stdout, stderr });
        else reject(new Error(`"${args}" did not finish in ${DEADLINE_MS} ms:\n${stdout}${stderr}`, { cause: error }));
      });
      // A command may exit without reading its input.
      child.stdin?.on("error", () => {}).end(options.stdin);
    });
  }

  /** Runs a command that must exit with 0, and returns its output. */
  async command(args: string | readonly string[], options: CommandOptions = {}): Promise<string> {
    const { code, stdout, stderr } = await this.attempt(args, options);
    if (code !== 0) throw new Error(`"${args}" exited with ${code}:\n${stdout}${stderr}`);
    return stdout;
  }

  url(path: string): string {
    const query = `namespace=${this.namespace}${this.#entry === "east" ? "" : "&region=east"}`;
    return `${this.system.http[this.#entry]}${path}${path.includes("?") ? "&" : "?"}${query}`;
  }

  /** Sends a request, whatever its status. */
  request(method: string, path: string, body?: unknown, headers: Record<string, string> = {}): Promise<Answer<Json>> {
    return call(method, this.url(path), body, { headers });
  }

  /** Sends a request that must succeed, and returns its body. */
  async api(method: string, path: string, body?: unknown): Promise<Json> {
    const answer = await this.request(method, path, body);
    if (answer.status >= 300) throw new Error(`${method} ${path} answered ${answer.status}: ${answer.text}`);
    return answer.body;
  }

  /** Registers a job file without waiting for its allocations. Cheaper than `job run`. */
  async register(JobHCL: string): Promise<Json> {
    return await this.api("PUT", "/v1/jobs", { Job: await this.api("PUT", "/v1/jobs/parse", { JobHCL }) });
  }

  /** Waits by blocking queries, and returns the body for which `done` holds. */
  async until(path: string, done: (body: Json) => boolean): Promise<Json> {
    return (await watchUntil(this.url(path), done)).body;
  }

  /** Waits until the scenario's allocations have exactly these statuses, and returns them, oldest first. */
  async allocations(counts: Readonly<Record<string, number>>): Promise<Json[]> {
    const wanted = Object.entries(counts).flatMap(([status, count]) => Array<string>(count).fill(status));
    const statuses = (all: Json[]) => all.map((it) => it.ClientStatus).sort();
    const all: Json[] = await this.until("/v1/allocations", (it) => statuses(it).join() === wanted.sort().join());
    return all.sort((a, b) => a.CreateIndex - b.CreateIndex);
  }

  /** Runs a batch job, and returns the output of its task "main". That task's script gets a last line added. */
  async output(parts: JobParts): Promise<string> {
    const { id = "app", script = "true" } = parts;
    await this.register(jobFile({ group: NO_RETRY, ...parts, type: "batch", script: `${script}\necho end of output` }));
    const { ID, ClientStatus, TaskStates } = await this.ended(id);
    if (ClientStatus === "failed")
      throw new Error(TaskStates.main.Events.map((it: Json) => it.DisplayMessage).join("\n"));
    return (await this.file(ID, STDOUT, "end of output\n")).replace(/end of output\n$/, "");
  }

  /** Waits until a job's first allocation is complete or has failed. */
  async ended(job: string): Promise<Json> {
    const hasEnded = ({ ClientStatus }: Json) => ClientStatus === "complete" || ClientStatus === "failed";
    return (await this.until(`/v1/job/${job}/allocations`, (all) => all.some(hasEnded))).find(hasEnded);
  }

  /** Reads a file of an allocation once it contains `marker`: output may arrive after the task has ended. */
  async file(allocationId: string, path: string, marker = "\n"): Promise<string> {
    return await until(`${path} contains ${JSON.stringify(marker)}`, async () => {
      const text: string = await this.api("GET", `/v1/client/fs/cat/${allocationId}?path=${path}`);
      return text.includes(marker) && text;
    });
  }
}
