// The end of every run: all jobs are stopped while nodes restart and die, every allocation must end, and garbage
// collection must leave the state empty.
import { JobDeregisterRequest, JobRegisterRequest, JobScaleRequest } from "@steppe/proto";
import type { State } from "@steppe/state";
import { leftovers, resourcesInUse } from "./checks/leftovers.ts";
import { Client } from "./workload/client.ts";
import { lastJobs } from "./workload/jobs.ts";
import type { NodeMachine } from "./world/machine.ts";
import type { Region, World } from "./world/world.ts";

const FATES = ["runs", "restarts", "returns after it is down", "dies", "is purged"] as const;
type Fate = (typeof FATES)[number];

const STEP_MS = 1000;
/**
 * The time limit of each phase of the teardown. Enough for a singleton's lease to expire, and for the longest kill
 * timeout.
 */
const PHASE_MOST_MS = 120_000;
const FOR_GOOD_MS = 1e9;

export async function tearDown(world: World): Promise<void> {
  const { kernel, regions } = world;
  let pending = regions.length;
  for (const region of regions) {
    const client = new Client(world, `${region.name}-teardown`);
    const empty = () => new Teardown(world, region, client).run().finally(() => pending--);
    client.life.post(kernel.nowMs, "begins", () => void empty());
  }
  const untilMs = kernel.nowMs + 4 * phaseMostMs(world);
  await kernel.runUntil(untilMs, () => pending === 0 || world.failures.length > 0);
  if (pending > 0 && world.failures.length === 0) world.fail("empty", "a region does not answer");
}

/** Drifting clocks can change the leader, and a new leader waits longer before it marks a dead node down. */
function phaseMostMs({ options }: World): number {
  return PHASE_MOST_MS + (options.server.failoverHeartbeatTtlMs ?? 0);
}

class Teardown {
  readonly #world: World;
  readonly #region: Region;
  readonly #client: Client;

  constructor(world: World, region: Region, client: Client) {
    this.#world = world;
    this.#region = region;
    this.#client = client;
  }

  async run(): Promise<void> {
    const [region, client] = [this.#region, this.#client];
    const { life, random } = client;
    // Nodes fail at random moments while the last jobs start and stop, so some never see an allocation run.
    const fates = region.nodes.map(async (node) => {
      await life.clock.after(random.between(0, 2500));
      await this.#befall(node, random.pick(FATES));
    });
    await this.#startLastJobs();
    await life.clock.after(random.between(0, 2000));
    await this.#stopJobs();
    await Promise.all(fates);
    await this.#until("ends", unended, () => this.#stopJobs());
    await this.#until("empty", resourcesInUse, () => this.#stopJobs());
    await this.#until("empty", leftovers, async () => {
      for (const node of region.nodes) if (node.life !== undefined) node.crash(FOR_GOOD_MS);
      await this.#stopJobs();
      await client.insist(region, "system", "garbageCollect", {});
    });
  }

  async #befall(node: NodeMachine, fate: Fate): Promise<void> {
    const { random } = this.#client;
    if (fate === "restarts") node.crash(random.between(500, 3000));
    else if (fate === "returns after it is down") node.crash(random.between(6000, 10_000));
    else if (fate !== "runs") node.crash(FOR_GOOD_MS);
    if (fate === "is purged") await this.#client.insist(this.#region, "nodes", "purge", { NodeID: node.nodeId });
  }

  async #startLastJobs(): Promise<void> {
    const [region, client] = [this.#region, this.#client];
    const write = async (accepted: Promise<boolean>) => {
      if (!(await accepted)) this.#world.fail("workload", `${region.name} rejected one of the last jobs`);
    };
    for (const job of lastJobs(region.name, client.random)) {
      const Submission = { Source: JSON.stringify({ ID: job.ID }), Format: "json" };
      await write(client.insist(region, "jobs", "register", JobRegisterRequest.create({ Job: job, Submission })));
      if (job.Type !== "service") continue;
      const scale = JobScaleRequest.create({ JobID: job.ID, Target: { Group: "last" }, Message: "an event" });
      await write(client.insist(region, "jobs", "scale", scale));
    }
  }

  /** Called repeatedly: a periodic job may launch once more, and another region may still deliver a registration. */
  async #stopJobs(): Promise<void> {
    const client = this.#client;
    for (const { job } of [...this.#region.witness.state.jobs.byKey.values()]) {
      if (job.Stop || (job.Type === "batch" && job.Status === "dead")) continue;
      const request = JobDeregisterRequest.create({ JobID: job.ID, Purge: client.random.chance(0.2) });
      await client.insist(this.#region, "jobs", "deregister", request);
    }
  }

  /**
   * Calls `act` once a second until `wrongIn` finds nothing in any server's state, nor in the reference state that the
   * simulator builds from the log (the witness).
   */
  async #until(check: string, wrongIn: (state: State) => string[], act: () => Promise<void>): Promise<void> {
    const { kernel } = this.#world;
    const { name, witness, servers } = this.#region;
    const wrong = () => {
      const states = [witness.state, ...servers.flatMap(({ server }) => server?.opened.replica.state ?? [])];
      return [...new Set(states.flatMap(wrongIn))];
    };
    const untilMs = kernel.nowMs + phaseMostMs(this.#world);
    while (wrong().length > 0 && kernel.nowMs < untilMs) {
      await act();
      await this.#client.life.clock.after(STEP_MS);
    }
    for (const text of wrong()) this.#world.fail(check, `${name}: ${text}`);
  }
}

function unended({ allocations, nodes }: State): string[] {
  return [...allocations.byId.values()]
    .filter(({ clientTerminal }) => !clientTerminal)
    .map((it) => {
      const node = nodes.get(it.NodeID)?.Status ?? "gone";
      return `${it.Name} (${it.ID.slice(0, 8)}) is ${it.DesiredStatus}/${it.ClientStatus}, and its node is ${node}`;
    });
}
