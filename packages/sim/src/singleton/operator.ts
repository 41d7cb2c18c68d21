// The simulated operator of a singleton run. Job commands run one at a time across all regions. Other commands, such as
// a drain, are queued per region.
import {
  AclBootstrapRequest,
  AllocationStopRequest,
  JobDeregisterRequest,
  JobRegisterRequest,
  JobRevertRequest,
  JobScaleRequest,
  NodeDrainRequest,
} from "@steppe/proto";
import { jobKey } from "@steppe/state";
import type { OfUpdate } from "../checks/same-end.ts";
import { shuffled } from "../faults/episodes.ts";
import type { SeededRandom } from "../kernel/random.ts";
import { Client } from "../workload/client.ts";
import { MISFITS } from "../workload/misfits.ts";
import { setUpAccess } from "../workload/tokens.ts";
import { isRunning } from "../world/lease-node.ts";
import { MANAGEMENT } from "../world/machine.ts";
import type { Region, World } from "../world/world.ts";
import { JOB_ID, jobOf, type Spec } from "./job.ts";
import { FIRST_RUN_MS, type Scenario, TTL_MS } from "./plan.ts";

interface Session {
  readonly operator: Operator;
  readonly world: World;
  readonly region: Region;
  readonly client: Client;
  readonly random: SeededRandom;
}

/** The deadline of a node drain. */
export const NODE_DRAIN_MS = 2000;

type Run = (at: Session) => Promise<unknown>;

const JOB_COMMANDS = {
  start: (at) => runFile(at, {}),
  update: (at) => runFile(at, { revision: at.operator.spec.revision + 1, crashes: false, misfit: undefined }),
  "bad update": (at) => runFile(at, { revision: at.operator.spec.revision + 1, crashes: true, misfit: undefined }),
  "unplaceable update": (at) =>
    runFile(at, { revision: at.operator.spec.revision + 1, misfit: at.random.pick(MISFITS) }),
  "rename a group": (at) =>
    runFile(at, {
      groups: at.operator.spec.groups.with(0, at.operator.spec.groups[0] === "main" ? "renamed" : "main"),
    }),
  "add a large group": (at) => runFile(at, { groups: [at.operator.spec.groups[0] ?? "main", "large"] }),
  /** Repairs a job that does not run, by registering a good version. */
  mend: (at) =>
    runFile(at, {
      revision: at.operator.spec.revision + 1,
      crashes: false,
      misfit: undefined,
      groups: at.operator.spec.groups.slice(0, 1),
    }),
  "drop the first region": (at) =>
    runFile(at, { regions: at.operator.spec.regions.slice(at.operator.spec.regions.length > 1 ? 1 : 0) }),

  /**
   * Tries to turn the singleton into an ordinary job. Skipped after `job stop -global`: the registration could then
   * succeed, which the checks do not expect.
   */
  async "run without steppe_singleton"({ operator, client, region }) {
    if (region.witness.state.registrations.get(jobKey("default", JOB_ID))?.Write?.Job === undefined) return;
    const Job = { ...jobOf(operator.scenario, operator.spec), Region: region.name, Meta: {} };
    const request = { ...JobRegisterRequest.create(), Job, Write: { ...client.write(region), AuthToken: MANAGEMENT } };
    await client.call("jobs", "register", request, {
      address: region.servers[0]?.address ?? "",
      tries: 1,
      timeoutMs: 2000,
    });
  },

  "change TTL": (at) => runFile(at, { ttlMs: at.operator.spec.ttlMs === TTL_MS ? 2 * TTL_MS : TTL_MS }),

  /** Also changes the voters, if there are more than three regions. */
  "change regions"(at) {
    const all = shuffled(at.world.options.regions, at.random).toSorted(
      (a, b) => Math.sign(b.nodes) - Math.sign(a.nodes),
    );
    const voters = all.slice(0, 3 + at.random.below(all.length - 2)).map(({ name }) => name);
    return runFile(at, { regions: voters.slice(0, 2), voters });
  },

  scale: (at) => scale(at, 1 + at.random.below(3)),
  "scale to 0": (at) => scale(at, 0),

  async revert({ client, region }) {
    const JobVersion = (region.witness.state.jobs.get("default", JOB_ID)?.job.Version ?? 0) - 1;
    if (JobVersion >= 0)
      await client.insist(region, "jobs", "revert", JobRevertRequest.create({ JobID: JOB_ID, JobVersion }));
  },

  stop: (at) => stop(at, {}),
  "stop -global": (at) => stop(at, { Global: true }),
  purge: (at) => stop(at, { Purge: true }),
  "purge -global": (at) => stop(at, { Purge: true, Global: true }),
} satisfies Record<string, Run>;

const REGION_COMMANDS = {
  "hand over"({ client, region, operator, random }) {
    const To = random.pick(["", operator.spec.regions[1] ?? ""]);
    return client.insist(region, "jobs", "handover", { JobID: JOB_ID, To, ToHolder: false });
  },

  drain: ({ client, region }) => client.insist(region, "operator", "drainRegion", { Draining: true }),
  undrain: ({ client, region }) => client.insist(region, "operator", "drainRegion", { Draining: false }),
  "drain node": (at) => drainNode(at, { DrainSpec: { Deadline: NODE_DRAIN_MS * 1e6, IgnoreSystemJobs: false } }),
  "undrain node": (at) => drainNode(at, { MarkEligible: true }),

  async "stop allocation"({ client, region, world }) {
    const run = world.runs.findLast((it) => isRunning(it) && it.region === region.name);
    if (run === undefined) return;
    run.isReplaced = true;
    await client.insist(region, "allocations", "stop", AllocationStopRequest.create({ AllocID: run.allocId }));
  },

  bootstrap: ({ client, region }) =>
    client.insist(region, "acl", "bootstrap", AclBootstrapRequest.create({ BootstrapSecret: MANAGEMENT }), ""),
} satisfies Record<string, Run>;

const COMMANDS = { ...JOB_COMMANDS, ...REGION_COMMANDS };
export type CommandName = keyof typeof COMMANDS;

/** The commands that can be given at random, because they need no later command to undo them. */
export const RANDOM_COMMANDS = [
  ...Object.keys(JOB_COMMANDS),
  "hand over",
  "hand over",
  "stop allocation",
] as CommandName[];

export interface Command extends OfUpdate {
  readonly kind: CommandName;
  readonly region: string;
  readonly atMs: number;
}

export class Operator {
  readonly scenario: Scenario;
  /** The spec of the last accepted registration. */
  spec: Spec;
  /** The number of commands that are queued or running. */
  pending = 0;
  /** When the last command finished. */
  doneMs = 0;
  /** Whether the operator has sent a stop or a purge. */
  hasStopped = false;
  hasFailedToChangeVoters = false;
  readonly #world: World;
  readonly #sessions: ReadonlyMap<string, Session>;
  readonly #queues: Map<string, Promise<void>> = new Map();

  constructor(world: World, scenario: Scenario) {
    this.#world = world;
    this.scenario = scenario;
    this.spec = scenario.spec;
    this.#sessions = new Map(
      world.regions.map((region) => {
        const client = new Client(world, `${region.name}-operator`);
        return [region.name, { operator: this, world, region, client, random: client.random.child("choices") }];
      }),
    );
    const { client } = this.#sessions.get(world.authoritative.name) as Session;
    world.kernel.at(500, "operator begins", () => this.#queues.set("job", setUpAccess(client, world)));
    const first = { kind: "start", region: client.random.pick(this.spec.regions), atMs: FIRST_RUN_MS } as const;
    for (const command of [first, ...scenario.commands])
      world.kernel.at(command.atMs, `operator ${command.kind}`, () => this.give(command));
  }

  give({ kind, region }: Omit<Command, "atMs">): void {
    const queue = kind in JOB_COMMANDS ? "job" : `${region} ${kind === "bootstrap"}`;
    const before = this.#queues.get(queue);
    const run = async () => {
      this.pending += 1;
      await before;
      this.#world.addTrace(`operator: ${kind} in ${region}`);
      await COMMANDS[kind](this.#sessions.get(region) as Session);
      this.pending -= 1;
      this.doneMs = this.#world.kernel.nowMs;
    };
    this.#queues.set(queue, run());
  }
}

/** Registers the edited job file, which overrides any local stop, scaling or revert. */
async function runFile({ operator, client, region, world }: Session, edit: Partial<Spec>): Promise<void> {
  const spec = { ...operator.spec, ...edit };
  const Job = { ...jobOf(operator.scenario, spec), Region: region.name };
  world.addTrace(`operator: registers ${JSON.stringify(spec)}`);
  if (await client.insist(region, "jobs", "register", { ...JobRegisterRequest.create(), Job })) operator.spec = spec;
  else if (edit.voters !== undefined) operator.hasFailedToChangeVoters = true;
}

function scale({ client, region }: Session, Count: number): Promise<boolean> {
  const Group = region.witness.state.jobs.get("default", JOB_ID)?.job.TaskGroups[0]?.Name ?? "main";
  return client.insist(region, "jobs", "scale", JobScaleRequest.create({ JobID: JOB_ID, Target: { Group }, Count }));
}

function stop({ operator, client, region, world }: Session, how: Partial<JobDeregisterRequest>): Promise<boolean> {
  const Regions = world.regions.flatMap(({ name }) => (how.Global && name !== region.name ? name : []));
  operator.hasStopped = true;
  return client.insist(region, "jobs", "deregister", JobDeregisterRequest.create({ JobID: JOB_ID, Regions, ...how }));
}

async function drainNode({ client, region }: Session, how: Partial<NodeDrainRequest>): Promise<void> {
  const NodeID = region.nodes[0]?.nodeId;
  if (NodeID) await client.insist(region, "nodes", "drain", NodeDrainRequest.create({ NodeID, ...how }));
}
