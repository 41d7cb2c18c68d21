// What is true of each region at one moment. Links, processes and tasks are read from the simulator, what was asked from
// the model, and allocations and covers from the region's log. Nothing comes from the reports, votes and verdicts that
// the product decides by.
import type { Job } from "@steppe/proto";
import { type AllocationView, jobKey } from "@steppe/state";
import type { Task, TaskNode } from "../world/task-node.ts";
import type { Region, World } from "../world/world.ts";
import { JOB_ID, revisionOf, TASK_CPU } from "./job.ts";
import type { Asked } from "./model.ts";
import type { Operator } from "./operator.ts";

export interface Instance {
  readonly id: string;
  readonly revision: number;
  readonly isCanary: boolean;
  /** It replaces one that has failed. */
  readonly isRescheduled: boolean;
  /** Its servers mean it to run. */
  readonly isPlaced: boolean;
  /** Its servers have ended it, and not because they lost its node. */
  readonly isStopped: boolean;
  /** Its deployment waits for the progress deadline, also if it has recovered since. */
  readonly missedDeadline: boolean;
  readonly runs: boolean;
  /** Its restart policy makes it wait, which can outlast the flaw by the policy's whole interval. */
  readonly awaitsRestart: boolean;
  readonly isHealthy: boolean;
  /** It is so, or its servers cannot know yet that it no longer is. */
  readonly seemsHealthy: boolean;
  readonly seemsPassing: boolean;
}

export interface Facts {
  readonly name: string;
  readonly asked: Asked;
  /** The count that is asked of it. */
  readonly own: number;
  /** What is asked of each region, as far as this one can know. */
  readonly known: ReadonlyMap<string, Asked & { readonly own: number }>;
  /** How many instances fit on its live nodes. */
  readonly room: number;
  /** It has a leader, and all its processes are alive. */
  readonly isIntact: boolean;
  /** An instance that it places becomes healthy: neither it nor its revision has a flaw, and no dead node gets any. */
  readonly isAble: boolean;
  readonly isDraining: boolean;
  /** An operator has declared it lost, and a region's log still says so. */
  readonly isFailed: boolean;
  /** The regions that it can exchange messages with, itself included. A region needs a leader and the token for that. */
  readonly reaches: readonly string[];
  /** Those, and the ones that they reach. */
  readonly hears: readonly string[];
  readonly job: Job | undefined;
  readonly hasFailedDeployment: boolean;
  /** A local command has cancelled its deployment of the newest registration. */
  readonly hasLeftRollout: boolean;
  readonly instances: readonly Instance[];
  /** Without canaries, as is `healthy`. */
  readonly placed: readonly Instance[];
  readonly healthy: number;
  /** The regions whose count it has decided to run elsewhere. */
  readonly covers: readonly string[];
}

const KEY = jobKey("default", JOB_ID);
/** The longest that the servers wait for a heartbeat. */
export const SILENCE_MS = 6000;

export function factsOf(world: World, { model, draining, failed }: Operator, before: readonly Facts[]): Facts[] {
  const { regions, options, kernel } = world;
  model.observe();
  const links = linksOf(world);
  return regions.map((region, n) => {
    const { name } = region;
    const { jobs, failovers, deployments, nodes: registered } = region.witness.state;
    const entry = jobs.byKey.get(KEY);
    const nodes = region.nodes as readonly TaskNode[];
    const instances = [...(entry?.allocations ?? [])].map((it) =>
      instanceOf(it, nodes.find(({ nodeId }) => nodeId === it.NodeID)?.tasks.get(it.ID), kernel.nowMs),
    );
    const placed = instances.filter((it) => it.isPlaced && !it.isCanary);
    const reaches = links.get(name) ?? [];
    const hears = [...new Set(reaches.flatMap((it) => links.get(it) ?? []))];
    const asked = model.askedOf(name);
    const knownOf = (other: string) => {
      const last = other === name || hears.includes(other) ? undefined : before[n]?.known.get(other);
      const known = model.after(asked.write, last ?? model.askedOf(other), other);
      // A reverted registration is not delivered, so it does not start a region that is still stopped.
      const { write, isStopped } = model.askedOf(other);
      const staysStopped = asked.revertedFrom !== undefined && isStopped && write > 0 && write < asked.write;
      return [other, { ...known, own: staysStopped ? 0 : model.countOf(known, other) }] as const;
    };
    const hasGhost = nodes.some(({ life, nodeId }) => life === undefined && registered.get(nodeId)?.Status === "ready");
    const isRecovering = placed.some((it) => it.awaitsRestart && it.revision === asked.spec.revision);
    const isFlawed = region.flaws.length > 0 || asked.spec.flaw !== "" || isRecovering;
    return {
      name,
      asked,
      own: model.countOf(asked, name),
      known: new Map(regions.map((it) => knownOf(it.name))),
      room: nodes.filter(({ life }) => life !== undefined).length * Math.floor(options.nodeCpu / TASK_CPU),
      isIntact: links.has(name) && region.machines.every(({ life }) => life !== undefined),
      isAble: !isFlawed && !asked.isStopped && !hasGhost,
      isDraining: draining.has(name),
      isFailed: failed.has(name) && regions.some(({ witness }) => witness.state.regions.get(name)?.Failed),
      reaches,
      hears,
      job: entry?.job,
      hasFailedDeployment: deployments.latest("default", JOB_ID)?.deployment.Status === "failed",
      hasLeftRollout: [...(deployments.ofJob("default", JOB_ID)?.entries ?? [])].some(
        ({ deployment: it }) => it.JobVersion === entry?.rolloutVersion && it.Status === "cancelled",
      ),
      instances,
      placed,
      healthy: placed.filter(({ isHealthy }) => isHealthy).length,
      covers: failovers.get(KEY)?.Covers.map((it) => it.Region) ?? [],
    };
  });
}

function linksOf({ regions, network }: World): Map<string, string[]> {
  const isUp = ({ servers, witness }: Region) =>
    witness.state.acl.tokens.size > 0 && servers.some(({ server }) => server?.leadership.term !== undefined);
  const isOpen = (from: string, to: string) => network.isOpen(`${from}-server0`, `${to}-server0`);
  const names = regions.filter(isUp).map(({ name }) => name);
  return new Map(names.map((name) => [name, names.filter((it) => isOpen(name, it) && isOpen(it, name))]));
}

function instanceOf(allocation: AllocationView, task: Task | undefined, nowMs: number): Instance {
  const { ID, Job, DesiredStatus, ClientStatus, terminal, isCanary } = allocation;
  return {
    id: ID,
    revision: revisionOf(Job),
    isCanary,
    isRescheduled: allocation.RescheduleTracker !== undefined,
    isPlaced: !terminal,
    isStopped: DesiredStatus !== "run" && ClientStatus !== "lost",
    missedDeadline: allocation.isHealthy === false,
    runs: task?.clientStatus === "running",
    awaitsRestart: task?.awaitsRestart ?? false,
    isHealthy: task?.isHealthy ?? false,
    seemsHealthy: task !== undefined && nowMs - task.healthyAtMs < SILENCE_MS,
    seemsPassing: task !== undefined && nowMs - task.passingAtMs < SILENCE_MS,
  };
}

export function hasCanary({ instances }: Facts): boolean {
  return instances.some(({ isCanary, isPlaced }) => isCanary && isPlaced);
}

export function totalOf({ known }: Facts): number {
  return sum([...known.values()], ({ own }) => own);
}

export function sum<T>(items: readonly T[], of: (item: T) => number): number {
  return items.reduce((total, item) => total + of(item), 0);
}

/** An instance is shown by its revision, with `c` if it is a canary and `?` if it is not healthy. */
export function describeFacts(all: readonly Facts[]): string {
  const describe = ({ name, own, asked, instances, covers }: Facts) => {
    const shown = instances
      .filter(({ isPlaced }) => isPlaced)
      .map((it) => `${it.revision}${it.isCanary ? "c" : ""}${it.isHealthy ? "" : "?"}`);
    const wish = asked.isStopped ? "stopped" : `${own} of revision ${asked.spec.revision}`;
    return `${name} (${wish}) [${shown.join(" ")}]${covers.length > 0 ? ` covers ${covers}` : ""}`;
  };
  return all.map(describe).join("; ");
}
