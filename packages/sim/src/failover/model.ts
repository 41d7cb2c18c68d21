// What the operator has asked of each region. The effect of a command is the model's own. A region's log only says
// which global write has arrived there, by the number that the write was given, and when a local one has.
import type { Region, World } from "../world/world.ts";
import { JOB_ID, type Spec } from "./job.ts";
import type { Scenario } from "./plan.ts";

export interface Asked {
  /** The number of the last global write that has arrived; 0 before the first. */
  readonly write: number;
  readonly spec: Spec;
  /** A count in place of the spec's. */
  readonly scaled?: number | undefined;
  /** The command leaves it to the region which of two counts it takes. The model then takes the same. */
  readonly isCountOpen?: boolean;
  readonly isStopped?: boolean;
  /** The revision that a revert has left. */
  readonly revertedFrom?: number | undefined;
}

/** What a command makes of a region that it reaches. */
export type Effect = (before: Asked, region: string) => Omit<Asked, "write">;

export interface Write {
  readonly effect: Effect;
  readonly origin: Region;
  readonly atMs: number;
}

export class Model {
  /** By number. */
  readonly writes: Map<number, Write> = new Map();
  /** Commands so far that may have made a job version. */
  commands = 0;
  /** The command that has been sent, and has had no response. */
  open: Write | undefined;
  readonly #world: World;
  readonly #scenario: Scenario;
  readonly #asked: Map<string, Asked> = new Map();
  /** By region, the job's version when it was last observed. */
  readonly #versions: Map<string, number | undefined> = new Map();

  constructor(world: World, scenario: Scenario) {
    this.#world = world;
    this.#scenario = scenario;
  }

  askedOf(region: string): Asked {
    return this.#asked.get(region) ?? { write: 0, spec: this.#scenario.spec, isStopped: true };
  }

  countOf({ spec, scaled, isStopped }: Asked, region: string): number {
    if (isStopped) return 0;
    return scaled ?? (region === this.#scenario.standby ? 0 : (spec.counts[region] ?? 0));
  }

  /** What is asked of a region once that write, if it is newer, has arrived. */
  after(write: number, before: Asked, region: string): Asked {
    const effect = write > before.write ? this.writes.get(write)?.effect : undefined;
    return effect === undefined ? before : { ...effect(before, region), write };
  }

  ageOf(write: number): number {
    return this.#world.kernel.nowMs - (this.writes.get(write)?.atMs ?? 0);
  }

  /** One command at a time. `send` resolves with whether it was accepted. */
  async ask(origin: Region, effect: Effect, send: () => Promise<boolean>): Promise<void> {
    const write = { effect, origin, atMs: this.#world.kernel.nowMs };
    this.open = write;
    this.commands += 1;
    const isAccepted = await send();
    this.observe();
    this.open = undefined;
    if (isAccepted && ![...this.writes.values()].includes(write)) this.#applyLocally(write);
  }

  observe(): void {
    for (const { name, witness } of this.#world.regions) {
      const { rollout: write = 0, job } = witness.state.jobs.get("default", JOB_ID) ?? {};
      const isLocalChange =
        write > 0 && write === this.askedOf(name).write && job?.Version !== this.#versions.get(name);
      this.#versions.set(name, job?.Version);
      if (write === 0) this.#asked.delete(name);
      else if (!this.writes.has(write) && this.open !== undefined) this.writes.set(write, this.open);
      const { isCountOpen, ...asked } = this.after(write, this.askedOf(name), name);
      this.#asked.set(name, isCountOpen ? { ...asked, scaled: job?.TaskGroups[0]?.Count } : asked);
      // A local command takes effect before its response arrives.
      if (isLocalChange && this.open?.origin.name === name) this.#applyLocally(this.open);
    }
  }

  #applyLocally({ effect, origin: { name } }: Write): void {
    const before = this.askedOf(name);
    this.#asked.set(name, { ...effect(before, name), write: before.write });
  }
}
