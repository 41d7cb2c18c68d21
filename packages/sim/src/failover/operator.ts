// The user of a failover run: registers the job, updates it, and drains regions.
import { Job, JobRegisterRequest } from "@steppe/proto";
import { Client, type Result } from "../workload/client.ts";
import { setUpAccess } from "../workload/tokens.ts";
import type { Region, World } from "../world/world.ts";
import { BEGIN_MS, type Command, type Scenario, TASK_CPU } from "./plan.ts";

export const JOB_ID = "web";
const RETRY_MS = 500;

export class Operator {
  /** From when a drain is sent until its end is acknowledged. */
  readonly draining: Set<string> = new Set();
  /** Sent so far. Each job carries its number. */
  registrations = 0;
  /** Commands that were sent and not yet acknowledged. */
  pending = 0;
  readonly #world: World;
  readonly #scenario: Scenario;

  constructor(world: World, scenario: Scenario) {
    this.#world = world;
    this.#scenario = scenario;
    const first: Command = { kind: "update", region: world.authoritative.name, atMs: BEGIN_MS - 8000 };
    for (const region of world.regions) {
      const client = new Client(world, `${region.name}-operator`);
      const commands = [first, ...scenario.commands].filter((it) => it.region === region.name);
      client.life.post(500, "begins", () => void this.#work(client, region, commands));
    }
  }

  async #work(client: Client, region: Region, commands: readonly Command[]): Promise<void> {
    const world = this.#world;
    if (region === world.authoritative) await setUpAccess(client, world);
    for (const { kind, atMs } of commands) {
      await client.life.clock.after(Math.max(0, atMs - world.kernel.nowMs));
      world.tell(`operator: ${kind} in ${region.name}`);
      if (kind === "drain") this.draining.add(region.name);
      this.pending += 1;
      const send = this.#sender(client, region, kind);
      for (let got = await send(); got.kind !== "ok"; got = await send()) {
        if (got.kind === "refused") world.fail("workload", `${kind} was refused: ${got.error.message}`);
        await client.life.clock.after(RETRY_MS);
      }
      this.pending -= 1;
      if (kind === "undrain") this.draining.delete(region.name);
    }
  }

  /** Every try has the same request ID. */
  #sender(client: Client, region: Region, kind: Command["kind"]): () => Promise<Result<unknown>> {
    const Write = client.write(region);
    const local = () => ({ address: client.random.pick(region.servers).address });
    if (kind !== "update")
      return () => client.call("operator", "drainRegion", { Write, Draining: kind === "drain" }, local());
    this.registrations += 1;
    const job = jobOf(this.#scenario, region.name, this.registrations);
    return () => client.call("jobs", "register", { ...JobRegisterRequest.create(), Write, Job: job }, local());
  }
}

/** Which of the operator's registrations this is. */
export function revisionOf(job: Job | undefined): number {
  return Number(job?.TaskGroups[0]?.Tasks[0]?.Env.REVISION ?? 0);
}

function jobOf({ regions, afterMs, failbackMs, isRolling }: Scenario, Region: string, revision: number): Job {
  const standbys = regions.filter((it) => it.isStandby).map((it) => it.name);
  return Job.create({
    Region,
    ID: JOB_ID,
    Name: JOB_ID,
    Type: "service",
    Datacenters: ["dc1"],
    Meta: {
      steppe_failover_after: `${afterMs}ms`,
      steppe_failback_after: `${failbackMs}ms`,
      ...(standbys.length > 0 && { steppe_failover_standby: standbys.join() }),
    },
    Multiregion: { Regions: regions.map(({ name, count }) => ({ Name: name, Count: count })) },
    TaskGroups: [
      {
        Name: "web",
        Count: 0,
        Update: { MaxParallel: isRolling ? 1 : 0, MinHealthyTime: 1e8, HealthCheck: "task_states" },
        Tasks: [
          {
            Name: "main",
            Driver: "exec",
            Config: { command: "/bin/sleep" },
            Env: { REVISION: String(revision) },
            Resources: { CPU: TASK_CPU, MemoryMB: 64 },
          },
        ],
      },
    ],
  });
}
