// Models the state that the operator has requested for each region. The model computes each command's effect itself.
// From a region's log it reads only the number of the last global write (a registration or stop for all regions), and
// when a command for that region alone has been applied.
import { sum } from "@steppe/model";
import type { Job } from "@steppe/proto";
import { type JobView, jobKey } from "@steppe/state";
import type { Region, World } from "../world/world.ts";
import { type Group, JOB_ID, kindOf, revisionOf, type Spec, specOf } from "./job.ts";
import type { Scenario } from "./plan.ts";

export interface Asked {
  /** The number of the last global write (registration or global stop) to reach the region; 0 before the first. */
  readonly write: number;
  readonly spec: Spec;
  /** Overrides the spec's count for the main group. */
  readonly scaled?: number | undefined;
  /**
   * Overrides the spec's count for the job's optional second task group (`side`). Only a revert or rollback can change
   * that count.
   */
  readonly scaledSide?: number | undefined;
  /**
   * After this command, the spec's count and any count that the region was scaled to are all correct. The model adopts
   * the count that the region chooses.
   */
  readonly isCountOpen?: boolean;
  readonly isStopped?: boolean;
  readonly isStoppedGlobally?: boolean;
  readonly isPurged?: boolean;
  /** The task revision (`Spec.revision`) that the region had before a revert. */
  readonly revertedFrom?: number | undefined;
  /** The revert was made by `auto_revert`, not by the operator. */
  readonly isRolledBack?: boolean;
}

/** How a command changes the requested state of each region that receives it. */
export type Effect = (before: Asked, region: string) => Omit<Asked, "write">;

export interface Write {
  readonly effect: Effect;
  readonly origin: Region;
  readonly atMs: number;
}

/**
 * If a registration was reverted in the sending region, another region may receive the last good version instead, under
 * a registration number (`Rollout`) this much lower. Equals `JUST_BEFORE` in federation/src/convergence.ts.
 */
const STAND_IN = 512;

type Totals = Readonly<Record<Group, number>>;

const NO_TOTALS: Totals = { main: 0, side: 0 };

export class Model {
  /** The registrations and stops for all regions, by the number (`Rollout`) that orders them. */
  readonly writes: Map<number, Write> = new Map();
  /** The number of commands so far that may have created a job version. */
  commands = 0;
  /** The command in flight: sent, but without a response yet. */
  open: Write | undefined;
  /**
   * From an `auto_revert` rollback until the next command: for each group, the lowest total count over all regions that
   * any command has asked for. Otherwise 0.
   */
  rollbackTotals: Totals = NO_TOTALS;
  /** The last command that was applied to its own region only. */
  #lastLocal: Write | undefined;
  #leastTotals: Totals = { main: Infinity, side: Infinity };
  readonly #world: World;
  readonly scenario: Scenario;
  readonly #asked: Map<string, Asked> = new Map();
  readonly #scalings: Map<string, Set<number>> = new Map();
  /** By region, the job's version when it was last observed. */
  readonly #versions: Map<string, number | undefined> = new Map();

  constructor(world: World, scenario: Scenario) {
    this.#world = world;
    this.scenario = scenario;
  }

  askedOf(region: string): Asked {
    return this.#asked.get(region) ?? { write: 0, spec: this.scenario.spec, isStopped: true };
  }

  /** The counts that the region has been scaled to. A revert may restore any of them. */
  scalingsOf(region: string): Set<number> {
    return this.#scalings.get(region) ?? new Set();
  }

  countOf({ spec, scaled, scaledSide, isStopped }: Asked, region: string, group: Group = "main"): number {
    if (isStopped || spec.counts[region] === undefined || !spec.groups.some((name) => kindOf(name) === group)) return 0;
    return (group === "main" ? scaled : scaledSide) ?? (region === this.scenario.standby ? 0 : spec.counts[region]);
  }

  /**
   * Returns the region's requested state after the registration or global stop numbered `write`. An outdated write
   * changes nothing.
   */
  after(write: number, before: Asked, region: string): Asked {
    const effect = write > before.write ? this.writes.get(write)?.effect : undefined;
    return effect === undefined ? before : { ...effect(before, region), write };
  }

  isGlobalStop(write: number): boolean {
    return this.after(write, { write: 0, spec: this.scenario.spec }, "").isStoppedGlobally === true;
  }

  ageOf(write: number): number {
    return this.#world.kernel.nowMs - (this.writes.get(write)?.atMs ?? 0);
  }

  /** Sends a command and records its effect. Calls must not overlap. `send` resolves with whether it was accepted. */
  async ask(origin: Region, effect: Effect, send: () => Promise<boolean>): Promise<void> {
    const write = { effect, origin, atMs: this.#world.kernel.nowMs };
    this.open = write;
    this.commands += 1;
    this.rollbackTotals = NO_TOTALS;
    const isAccepted = await send();
    this.observe();
    this.open = undefined;
    if (isAccepted && ![...this.writes.values(), this.#lastLocal].includes(write)) this.#applyLocally(write);
    const { write: newest } = this.askedOf(origin.name);
    const leastOf = (group: Group) => {
      const countIn = ({ name }: Region) => this.countOf(this.after(newest, this.askedOf(name), name), name, group);
      return Math.min(this.#leastTotals[group], sum(this.#world.regions.map(countIn)));
    };
    this.#leastTotals = { main: leastOf("main"), side: leastOf("side") };
  }

  observe(): void {
    for (const { name, witness } of this.#world.regions) {
      const { jobs, registrations, deployments } = witness.state;
      const { job, rollout = 0 } = jobs.get("default", JOB_ID) ?? {};
      // Falls back on the write number that is stored with the job: a wiped region records no registration until it has
      // raised the version of its new log's format.
      const write = registrations.get(jobKey("default", JOB_ID))?.Rollout ?? rollout;
      const [before, version] = [this.askedOf(name), this.#versions.get(name)];
      const isNewVersion = job?.Version !== version;
      const isLocalChange = write > 0 && write === before.write && isNewVersion;
      this.#versions.set(name, job?.Version);
      const reverted = this.writes.get(write + STAND_IN);
      if (write === 0 && before.write > 0) this.#asked.delete(name);
      else if (reverted && job && !this.writes.has(write))
        this.writes.set(write, { ...reverted, effect: () => ({ spec: specOf(job), isCountOpen: true }) });
      else if (write > 0 && !this.writes.has(write) && this.open !== undefined) this.writes.set(write, this.open);
      const asked = this.after(write, this.askedOf(name), name);
      this.#asked.set(name, asked.isCountOpen ? { ...asked, isCountOpen: false, ...countsOf(job) } : asked);
      if (asked.scaled !== undefined) this.#scalings.set(name, this.scalingsOf(name).add(asked.scaled));
      const last = [...(deployments.ofJob("default", JOB_ID)?.entries ?? [])].findLast(
        ({ deployment: it }) => it.JobVersion === (job?.Version ?? 0) - 1,
      )?.deployment;
      const hasRolledBack =
        this.scenario.autoReverts && last?.Status === "failed" && last.ModifyIndex === job?.JobModifyIndex;
      if (job && hasRolledBack && isNewVersion) this.#rollBack(name, job);
      // Does not require `isLocalChange`: between two calls of `observe`, a delayed registration can arrive and the
      // region can also restore the counts from before that registration.
      else if (isNewVersion && this.#returnsToEarlierCount(jobs.get("default", JOB_ID)))
        this.#asked.set(name, { ...asked, ...countsOf(job) });
      // A command for this region alone takes effect before its response arrives.
      else if (isLocalChange && this.open?.origin.name === name) this.#applyLocally(this.open);
    }
  }

  /**
   * Whether the newest job version restores the counts from before an update moved them between regions. Every region
   * makes such a version after a rollback in any region. The model adopts those counts; the simulator's checks named
   * `stop` and `same end` verify the total over all regions.
   */
  #returnsToEarlierCount(entry: JobView | undefined): boolean {
    const events = [...(entry?.scalingEvents.values() ?? [])].flat();
    return (
      this.scenario.autoReverts &&
      events.some((it) => it.CreateIndex === entry?.job.JobModifyIndex && it.Message !== "")
    );
  }

  /** `auto_revert` is a revert that the operator has asked for in advance. */
  #rollBack(region: string, job: Job): void {
    const { write, spec } = this.askedOf(region);
    if (this.open === undefined) this.rollbackTotals = this.#leastTotals;
    const revertedFrom = spec.revision === revisionOf(job) ? -1 : spec.revision;
    this.#asked.set(region, {
      write,
      spec: specOf(job),
      ...countsOf(job),
      revertedFrom,
      isRolledBack: true,
    });
  }

  #applyLocally(write: Write): void {
    const { name } = write.origin;
    this.#lastLocal = write;
    const before = this.askedOf(name);
    this.#asked.set(name, { ...write.effect(before, name), write: before.write });
  }
}

export function countsOf(job: Job | undefined): Pick<Asked, "scaled" | "scaledSide"> {
  return { scaled: job?.TaskGroups[0]?.Count, scaledSide: job?.TaskGroups[1]?.Count };
}
