// A job whose tasks log their starts, signals and exits, and exit only on a cue. So a test can hold an allocation in any
// phase, and can watch it while no server answers.
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Cluster, type ClusterOptions } from "@steppe/cluster";
import { eventually, until } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect } from "vitest";
import { call, type Json } from "../support/api.ts";

/** Each start also adds the task's label to a file on the ephemeral disk, and copies that file to `LABEL.disk`. */
const SCRIPT = `
log() { echo "$LABEL $1" >>"$FOLDER/log"; }
trap 'log signal' INT TERM
echo "$LABEL" >>"$NOMAD_ALLOC_DIR/data/labels"
cp "$NOMAD_ALLOC_DIR/data/labels" "$FOLDER/$LABEL.disk"
log start
until [ -e "$FOLDER/$LABEL.cue" ]; do sleep 0.2; done
read -r code <"$FOLDER/$LABEL.cue"
rm "$FOLDER/$LABEL.cue"
log exit
[ "$code" != vanish ] || kill -9 0
exit "$code"`;

/** Starts a cluster for the file's or the suite's tests. Neither a kill timeout nor a missed heartbeat ends a phase. */
export function useCluster(options: ClusterOptions = {}): () => Cluster {
  let cluster: Cluster;
  const config: ClusterOptions["config"] = ({ role }) =>
    role === "server" ? { server: { heartbeat_grace: "10m" } } : { client: { max_kill_timeout: "10m" } };
  beforeAll(async () => {
    cluster = await Cluster.start({ regions: ["us"], natsNodes: 0, config, ...options });
  });
  afterAll(() => cluster.close());
  return () => cluster;
}

export interface Version {
  /** By name, what each task has besides the script. By default there is one task, "main". */
  readonly tasks?: Readonly<Record<string, object>>;
  readonly group?: object;
  readonly type?: string;
  /** The number of the node. Default 1. */
  readonly node?: number;
  /** Replaces the tasks' names in the log, and so makes an update destructive. */
  readonly label?: string;
}

export class ScriptedJob {
  readonly id: string;
  readonly #cluster: Cluster;
  readonly #folder: string;

  constructor(cluster: Cluster, id: string) {
    this.id = id;
    this.#cluster = cluster;
    this.#folder = join(cluster.folder, "scripted", id);
    mkdirSync(this.#folder, { recursive: true });
  }

  /** Resolves once the version has an allocation. */
  async register({ tasks = { main: {} }, group, type = "service", node = 1, label }: Version = {}): Promise<void> {
    const Tasks = Object.entries(tasks).map(([Name, fields]) => ({
      Name,
      Driver: "raw_exec",
      Config: { command: "/bin/sh", args: ["-c", SCRIPT] },
      Env: { FOLDER: this.#folder, LABEL: label ?? Name },
      KillTimeout: 500e9,
      Resources: { CPU: 10, MemoryMB: 10 },
      LogConfig: { Disabled: true, MaxFiles: 1, MaxFileSizeMB: 1 },
      ...fields,
    }));
    const once = { RestartPolicy: { Attempts: 0, Mode: "fail" }, ReschedulePolicy: { Attempts: 0, Unlimited: false } };
    const Constraints = [{ LTarget: "$" + "{node.unique.name}", Operand: "=", RTarget: `us-client-${node}` }];
    const TaskGroups = [{ Name: "group", EphemeralDisk: { SizeMB: 10 }, Tasks, ...once, ...group }];
    await this.api("PUT", "jobs", { Job: { ID: this.id, Type: type, Constraints, TaskGroups } });
    const { Version } = await this.api("GET", `job/${this.id}`);
    await this.newest({ JobVersion: Version });
  }

  /** Registers the version, and waits for the start of one task. */
  async run(version: Version = {}, first = version.label ?? "main"): Promise<void> {
    await this.register(version);
    await this.logged(`${first} start`);
  }

  async stop(query = ""): Promise<void> {
    await this.api("DELETE", `job/${this.id}${query}`);
  }

  /** Does not wait for the response, which comes only when the tasks have exited. */
  async restart(body: object = {}): Promise<void> {
    const { ID } = await this.newest({ ClientStatus: "running" });
    this.api("PUT", `client/allocation/${ID}/restart`, body).catch(() => {});
  }

  /** With "vanish", the task leaves no exit status, as in a reboot. */
  async exit(label: string, code: number | "vanish" = 0): Promise<void> {
    const exits = this.#count(`${label} exit`);
    writeFileSync(join(this.#folder, "next"), `${code}\n`);
    renameSync(join(this.#folder, "next"), join(this.#folder, `${label}.cue`));
    await this.logged(`${label} exit`, exits + 1);
  }

  get log(): string[] {
    const file = join(this.#folder, "log");
    return existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : [];
  }

  /** Removes a line whose place in the log is a race. No task may be about to log. */
  forget(line: string): void {
    const kept = this.log.filter((it) => it !== line);
    writeFileSync(join(this.#folder, "log"), kept.map((it) => `${it}\n`).join(""));
  }

  async logged(line: string, times = 1): Promise<void> {
    await until(`${this.id} has logged "${line}" ${times} times`, async () => this.#count(line) >= times);
  }

  /** The labels on the disk with which the task started. */
  disk(label: string): string[] {
    const text = readFileSync(join(this.#folder, `${label}.disk`), "utf8");
    return text.trim().split("\n");
  }

  /** Waits until the job's newest allocation matches. */
  newest(expected: object): Promise<Json> {
    return eventually(`the newest allocation of ${this.id} matches`, async () => {
      const { ID } = (await this.allocations()).at(-1);
      const allocation = await this.api("GET", `allocation/${ID}`);
      expect({ ...allocation, JobVersion: allocation.Job.Version }).toMatchObject(expected);
      return allocation;
    });
  }

  /** Oldest first. */
  async allocations(): Promise<Json[]> {
    const all: Json[] = await this.api("GET", `job/${this.id}/allocations`);
    return all.sort((a, b) => a.CreateIndex - b.CreateIndex);
  }

  async api(method: string, path: string, body?: unknown): Promise<Json> {
    const { token } = this.#cluster;
    const headers: Record<string, string> = token === undefined ? {} : { "X-Nomad-Token": token };
    const answer = await call(method, `${this.#cluster.region("us").http}/v1/${path}`, body, { headers });
    if (answer.status !== 200) throw new Error(`${method} ${path} answered ${answer.status}: ${answer.text}`);
    return answer.body;
  }

  #count(line: string): number {
    return this.log.filter((it) => it === line).length;
  }
}

let markers = 0;

/** Runs a marker job on the node, which shows that the node has acted on all earlier decisions of the servers. */
export async function caughtUp(cluster: Cluster, node = 1): Promise<void> {
  const marker = new ScriptedJob(cluster, `marker-${markers++}`);
  await marker.run({ type: "batch", node });
  await marker.exit("main");
  await marker.newest({ ClientStatus: "complete" });
}

/** Replaces a task that is slow to stop by one version for each further node. Returns the last version's label. */
export async function updateQuickly(job: ScriptedJob, nodes: readonly number[]): Promise<string> {
  const group = { EphemeralDisk: { SizeMB: 10, Sticky: true, Migrate: new Set(nodes).size > 1 } };
  for (const [n, node] of nodes.entries()) {
    await job.register({ label: `v${n}`, node, group });
    await job.logged(n === 0 ? "v0 start" : "v0 signal");
  }
  return `v${nodes.length - 1}`;
}

/** Lets the first version exit. Only the last one may start, after that, and with the first one's disk. */
export async function expectHandover(job: ScriptedJob, last: string): Promise<void> {
  await job.exit("v0");
  await job.logged(`${last} start`);
  expect(job.log.filter((it) => it !== "v0 signal")).toEqual(["v0 start", "v0 exit", `${last} start`]);
  expect(job.disk(last)).toEqual(["v0", last]);
}
