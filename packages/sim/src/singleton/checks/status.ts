// Checks that the status that the API reports of a singleton job's lease was true at some moment of the request. A
// client keeps polling random regions.
import type { MissedLaunch, SingletonStatus } from "@steppe/proto";
import { Client } from "../../workload/client.ts";
import { describeRun } from "../../world/lease-node.ts";
import type { Region, World } from "../../world/world.ts";
import { JOB_ID } from "../job.ts";

const EVERY_MS = 1500;
const TIMEOUT_MS = 4000;

export class Viewer {
  /** The lease status in the newest API response. */
  status: SingletonStatus | undefined;
  /** Accumulated over all responses, because a region keeps only its newest missed launches. */
  readonly missed: MissedLaunch[] = [];
  readonly #world: World;
  #isClosed = false;

  constructor(world: World, fromMs: number) {
    this.#world = world;
    const random = world.random.child("viewer");
    const clients = world.regions.map((region) => [region, new Client(world, `${region.name}-viewer`)] as const);
    const tick = () => {
      if (this.#isClosed) return;
      void this.#look(...random.pick(clients));
      world.kernel.after(EVERY_MS, "viewer", tick);
    };
    world.kernel.at(fromMs, "viewer", tick);
  }

  close(): void {
    this.#isClosed = true;
  }

  async #look(region: Region, client: Client): Promise<void> {
    const world = this.#world;
    const sentMs = world.kernel.nowMs;
    const once = { address: client.random.pick(region.servers).address, tries: 1, timeoutMs: TIMEOUT_MS };
    const got = await client.call("jobs", "regions", { Query: client.query(region), JobID: JOB_ID }, once);
    const status = got.kind === "ok" ? got.value.Job?.Singleton : undefined;
    if (status === undefined) return;
    if (describeStatus(status) !== describeStatus(this.status))
      world.addTrace(`${region.name} says ${describeStatus(status)}`);
    this.status = status;
    this.missed.push(...status.Missed);
    for (const wrong of contradictions(world, status, sentMs))
      world.fail("status", `${region.name} says ${describeStatus(status)}, but ${wrong}`);
  }
}

function* contradictions(
  { runs }: World,
  { Status, Holder, Epoch }: SingletonStatus,
  sentMs: number,
): Iterable<string> {
  for (const run of runs) {
    const isOlder = run.startMs < sentMs;
    const ranThroughout = isOlder && run.endMs === Number.POSITIVE_INFINITY;
    if (run.epoch === Epoch && run.region !== Holder) yield `${describeRun(run)} had that epoch`;
    else if (Status === "free" && ranThroughout) yield `${describeRun(run)} runs`;
    else if (Status === "held" && ranThroughout && run.epoch !== Epoch) yield `${describeRun(run)} runs`;
    else if (Status === "held" && isOlder && run.epoch > Epoch) yield `${describeRun(run)} has started since`;
  }
}

export function describeStatus(status: SingletonStatus | undefined): string {
  if (status === undefined) return "nothing";
  const voters = status.Voters.map((it) => `${it.Region} ${it.Status}`).join(", ");
  return `"${status.Status}" of ${status.Holder || "no region"} in epoch ${status.Epoch} (${status.Reason}; ${voters})`;
}
