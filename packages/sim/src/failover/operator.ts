// The simulated operator of a failover run. Job commands run one at a time across all regions. Other commands, such as
// a drain, are queued per region.
import { AclBootstrapRequest, type Job, JobRegisterRequest, JobVersionsRequest } from "@steppe/proto";
import type { RegionServices } from "@steppe/rpc";
import type { OfUpdate } from "../checks/same-end.ts";
import type { SeededRandom } from "../kernel/random.ts";
import { Client, type Request, type ServiceName } from "../workload/client.ts";
import { setUpAccess } from "../workload/tokens.ts";
import { MANAGEMENT } from "../world/machine.ts";
import type { Region, World } from "../world/world.ts";
import { JOB_COMMANDS } from "./commands.ts";
import { JOB_ID, jobOf, type Spec } from "./job.ts";
import type { Asked, Effect, Model } from "./model.ts";
import type { Scenario } from "./plan.ts";

export type JobCommandName = keyof typeof JOB_COMMANDS;

export type Command = OfUpdate & { readonly region: string; readonly atMs: number } & (
    | { readonly kind: JobCommandName | "drain" | "undrain" | "bootstrap" }
    | { readonly kind: "fail" | "remove"; readonly other: string }
  );

/**
 * When the job is first registered. By then every region has the management token and has raised its log version, which
 * enables failover.
 */
const FIRST_RUN_MS = 8000;

export class Operator {
  /** A region is listed from when its drain is sent until its undrain is acknowledged. */
  readonly draining: Set<string> = new Set();
  /** The regions that `region fail` or `region remove` was sent for. */
  readonly failed: Set<string> = new Set();
  /** By region, when `region fail` was last acknowledged. */
  readonly failedAtMs: Map<string, number> = new Map();
  /** The number of commands that are queued or running. */
  pending = 0;
  revisions = 0;
  readonly model: Model;
  readonly scenario: Scenario;
  readonly #world: World;
  readonly #sessions: ReadonlyMap<string, Session>;
  readonly #queues: Map<string, Promise<void>> = new Map();

  constructor(world: World, scenario: Scenario, model: Model) {
    this.#world = world;
    this.scenario = scenario;
    this.model = model;
    this.#sessions = new Map(world.regions.map((it) => [it.name, new Session(this, it, world)]));
    const { name: region } = world.authoritative;
    const { client } = this.#sessions.get(region) as Session;
    world.kernel.at(500, "operator begins", () => this.#queues.set("job", setUpAccess(client, world)));
    for (const command of [{ kind: "update", region, atMs: FIRST_RUN_MS } as const, ...scenario.commands])
      world.kernel.at(command.atMs, `operator ${command.kind}`, () => this.give(command));
  }

  give(command: Command): void {
    const queue = command.kind in JOB_COMMANDS ? "job" : `${command.region} ${command.kind === "bootstrap"}`;
    const before = this.#queues.get(queue);
    const run = async () => {
      this.pending += 1;
      await before;
      await this.#run(command, this.#sessions.get(command.region) as Session);
      this.pending -= 1;
    };
    this.#queues.set(queue, run());
  }

  async #run(command: Command, at: Session): Promise<void> {
    const { kind, region } = command;
    const isUp = at.region.servers.some(({ serves }) => serves);
    // Skips a region that is down or lacks the job, since waiting would block the job commands for other regions.
    if (kind in JOB_COMMANDS && (!isUp || (this.revisions > 0 && at.asked.write === 0))) return;
    this.#world.addTrace(`operator: ${describeCommand(command)}`);
    switch (command.kind) {
      case "drain":
        this.draining.add(region);
        if (!(await at.write("operator", "drainRegion", { Draining: true }))) this.draining.delete(region);
        return;
      case "undrain":
        await at.write("operator", "drainRegion", { Draining: false });
        return void this.draining.delete(region);
      case "fail":
        this.failed.add(command.other);
        if (await at.write("operator", "failRegion", { Name: command.other }))
          this.failedAtMs.set(command.other, this.#world.kernel.nowMs);
        return;
      case "remove": {
        // Calls one server directly, as the HTTP route does: removing a region is not an API method.
        const { server, life } = at.region.servers.find(({ serves }) => serves) ?? {};
        const nowMs = life?.clock.monotonicMs() ?? 0;
        if (server === undefined || server.directory.regions(nowMs).includes(command.other)) return;
        this.failed.add(command.other);
        return server.directory.removeRegion(command.other, nowMs);
      }
      case "bootstrap":
        return void (await at.write(
          "acl",
          "bootstrap",
          AclBootstrapRequest.create({ BootstrapSecret: MANAGEMENT }),
          "",
        ));
      default:
        return await JOB_COMMANDS[command.kind](at);
    }
  }
}

/** The operator's connection to the servers of one region. */
export class Session {
  readonly region: Region;
  readonly client: Client;
  readonly random: SeededRandom;
  readonly model: Model;
  readonly scenario: Scenario;
  /** The names of all other regions. */
  readonly others: readonly string[];
  readonly #operator: Operator;

  constructor(operator: Operator, region: Region, world: World) {
    this.#operator = operator;
    this.region = region;
    this.scenario = operator.scenario;
    this.others = world.regions.flatMap(({ name }) => (name === region.name ? [] : name));
    this.model = operator.model;
    this.client = new Client(world, `${region.name}-operator`);
    this.random = this.client.random.child("choices");
  }

  get asked(): Asked {
    this.model.observe();
    return this.model.askedOf(this.region.name);
  }

  get deploymentId(): string {
    return this.region.witness.state.deployments.latest("default", JOB_ID)?.deployment.ID ?? "";
  }

  nextRevision(): number {
    this.#operator.revisions += 1;
    return this.#operator.revisions;
  }

  jobOf(spec: Spec): Job {
    return { ...jobOf(this.scenario, spec), Region: this.region.name };
  }

  ask(effect: Effect, send: () => Promise<boolean>): Promise<void> {
    return this.model.ask(this.region, effect, send);
  }

  /** The job's versions, newest first. Empty if the request fails. */
  async versions(): Promise<Job[]> {
    const request = JobVersionsRequest.create({ Query: this.client.query(this.region), JobID: JOB_ID });
    const got = await this.client.call("jobs", "versions", request, this.#local());
    return got.kind === "ok" ? got.value.Versions : [];
  }

  register(fields: Partial<JobRegisterRequest>): Promise<boolean> {
    return this.write("jobs", "register", { ...JobRegisterRequest.create(), ...fields });
  }

  write<S extends ServiceName, M extends keyof RegionServices[S] & string>(
    service: S,
    method: M,
    fields: Omit<Request<S, M>, "Write">,
    token?: string,
  ): Promise<boolean> {
    return this.client.insist(this.region, service, method, fields, token);
  }

  #local(): { readonly address: string } {
    return { address: this.client.random.pick(this.region.servers).address };
  }
}

export function describeCommand(command: Command): string {
  return `${command.kind}${"other" in command ? ` ${command.other}` : ""} in ${command.region}`;
}
