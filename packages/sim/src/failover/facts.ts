// The ground truth about one task group in each region at one moment. Links, processes and tasks come from the
// simulator, the operator's requests from `model.ts`, and allocations and takeovers from the region's log. Nothing
// comes from the reports, reachability votes and health verdicts on which Steppe bases its decisions.
import { isKnownVersion, parseRegionVersions } from "@steppe/model";
import type { Deployment, Job } from "@steppe/proto";
import { type AllocationView, jobKey } from "@steppe/state";
import { MISFITS } from "../workload/misfits.ts";
import type { Task, TaskNode } from "../world/task-node.ts";
import type { Region, World } from "../world/world.ts";
import { RECOVER_MS, SAMPLE_MS } from "./history.ts";
import { type Group, JOB_ID, kindOf, revisionOf, TASK_CPU } from "./job.ts";
import { type Known, learn } from "./knowledge.ts";
import type { Asked } from "./model.ts";
import type { Operator } from "./operator.ts";

export interface Instance {
  readonly id: string;
  readonly revision: number;
  readonly isCanary: boolean;
  /** The instance replaces a failed instance. */
  readonly isRescheduled: boolean;
  /** The allocation is not terminal: the servers intend it to run. */
  readonly isPlaced: boolean;
  /** The servers have stopped the instance, for a reason other than a lost node. */
  readonly isStopped: boolean;
  /** The instance has failed, and has no replacement yet. */
  readonly hasFailed: boolean;
  /** The instance was marked unhealthy. Even if it recovers, its deployment waits for the progress deadline. */
  readonly missedDeadline: boolean;
  /** A deployment has marked the instance healthy. */
  readonly hasPassed: boolean;
  readonly runs: boolean;
  /**
   * The task is in a restart delay. The delay can outlast the fault that crashed the task by the restart policy's whole
   * interval.
   */
  readonly awaitsRestart: boolean;
  readonly isHealthy: boolean;
  /** The instance is healthy, or the servers cannot know yet that it has become unhealthy. */
  readonly seemsHealthy: boolean;
  readonly seemsPassing: boolean;
}

export interface Facts {
  readonly name: string;
  readonly asked: Asked;
  /** The count that the operator has requested for this region. */
  readonly own: number;
  /** For every region, the count that the operator has requested there, as far as the region `name` can know it. */
  readonly known: ReadonlyMap<string, Known>;
  /** The group's total over all regions: the sum of the minimum `known` counts, and at least `rollbackTotal`. */
  readonly total: number;
  /**
   * From an `auto_revert` rollback until the operator's next command: the group's lowest total that the operator has
   * ever requested, which is 0 for a group that an update added. At other times 0.
   */
  readonly rollbackTotal: number;
  /** How many instances fit on the region's live nodes, given the revision that the region would start. */
  readonly room: number;
  /** The region has a leader, and all its processes are alive. */
  readonly isIntact: boolean;
  /**
   * A new instance would become healthy: the job is not stopped, the revision to start fits and works, no injected
   * fault makes the region's tasks fail, and no dead node is still `ready`.
   */
  readonly isAble: boolean;
  readonly isDraining: boolean;
  /**
   * An operator has removed the region or has just run `region fail` on it, or some region's log still marks it failed.
   * The logs alone are not enough, because a response from the region can clear that mark between two samples.
   */
  readonly isFailed: boolean;
  readonly isRemoved: boolean;
  /**
   * The regions that this region's leader considers removed. While partitioned, the leader learns neither of a removal
   * nor of a removed region's return.
   */
  readonly removed: readonly string[];
  /** The regions that are marked failed in this region's log. */
  readonly failed: readonly string[];
  /** The regions in two-way contact with this region, itself included. Both ends need a leader and the ACL token. */
  readonly reaches: readonly string[];
  /** The regions in `reaches`, plus the regions that they reach. */
  readonly hears: readonly string[];
  /** When the region last had a leader. */
  readonly ledAtMs: number;
  /**
   * Like `reaches` and `hears`, but for `RECOVER_MS` after a region last had a leader, a follower server is enough: by
   * the follower's clock, the leader's lease can last that long. The checks allow a decision that relies on such
   * contact, but do not require one.
   */
  readonly mayReach: readonly string[];
  readonly mayHear: readonly string[];
  readonly job: Job | undefined;
  /**
   * The index of the job's last stopped version, or of its creation. Reveals a stop or purge even if the job is started
   * again before the next sample.
   */
  readonly lastStop: number | undefined;
  /** The revisions that the region has marked as stable, or as proved: known to have been healthy in some region. */
  readonly trusts: readonly number[];
  /**
   * The region has an earlier version to fall back on: one that has been healthy in some region (`Proved`), or one that
   * is stable and newer than the job's last stop.
   */
  readonly hasFallback: boolean;
  /** The job's newest deployment. */
  readonly deployment: Deployment | undefined;
  /** The newest deployment has failed. Stays true if scaling has since created another that is still pending. */
  readonly hasFailedDeployment: boolean;
  readonly failedDeployments: number;
  /** The region's deployment is pending, or its canaries are not promoted. */
  readonly awaitsTurn: boolean;
  /**
   * The job was purged, or an operator's command to this region alone has cancelled the region's deployment of the
   * newest registration.
   */
  readonly hasLeftRollout: boolean;
  readonly instances: readonly Instance[];
  /** `canaries` and `placed` together. */
  readonly live: readonly Instance[];
  readonly canaries: readonly Instance[];
  /** The live instances other than canaries. `healthy` excludes canaries too. */
  readonly placed: readonly Instance[];
  readonly healthy: number;
  /**
   * The regions that this region "covers": it has decided that their instances must run in other regions. A region can
   * list itself, as when it is draining.
   */
  readonly covers: readonly string[];
}

const KEY = jobKey("default", JOB_ID);
/** The longest that the servers wait for a heartbeat. The checks allow this much extra time to notice a dead node. */
export const SILENCE_MS = 6000;

export function factsOf(
  world: World,
  { model, draining, failed, failedAtMs }: Operator,
  before: readonly Facts[],
  group: Group,
): Facts[] {
  const { regions, options, kernel } = world;
  model.observe();
  const rollbackTotal = model.rollbackTotals[group];
  const ledAtMs = regions.map(({ servers }, n) => (servers.some(leads) ? kernel.nowMs : (before[n]?.ledAtMs ?? 0)));
  const links = linksOf(world, ({ servers }) => servers.some(leads));
  const followerLinks = linksOf(
    world,
    ({ servers }, n) => kernel.nowMs - (ledAtMs[n] ?? 0) < RECOVER_MS && servers.some(({ serves }) => serves),
  );
  return regions.map((region, n) => {
    const { name } = region;
    const { jobs, failovers, deployments, nodes: registered } = region.witness.state;
    const entry = jobs.byKey.get(KEY);
    const nodes = region.nodes as readonly TaskNode[];
    const instances = [...(entry?.allocations ?? [])]
      .filter((it) => kindOf(it.TaskGroup) === group)
      .map((it) => instanceOf(it, nodes.find(({ nodeId }) => nodeId === it.NodeID)?.tasks.get(it.ID), kernel.nowMs));
    const live = instances.filter(({ isPlaced }) => isPlaced);
    const placed = live.filter(({ isCanary }) => !isCanary);
    const reaches = links.get(name) ?? [];
    const hears = withinTwoHops(links, name);
    const asked = model.askedOf(name);
    const knownOf = (other: string) =>
      learn(
        model,
        asked,
        { name: other, isHeard: other === name || hears.includes(other) },
        before[n]?.known.get(other),
        group,
      );
    const known = new Map(regions.map((it) => [it.name, knownOf(it.name)]));
    const covers = failovers.get(KEY)?.Covers ?? [];
    const versions = entry?.versions ?? [];
    const stoppedAt = versions.findLastIndex(({ Stop }) => Stop);
    const hasFallback = versions
      .slice(0, -1)
      .some(
        (it, at) =>
          (it.Proved || (it.Stable && at > stoppedAt)) && it.TaskGroups.some(({ Name }) => kindOf(Name) === group),
      );
    const isRemoved = failed.has(name) && regions.some(({ servers }) => servers.some((it) => hasRemoved(it, name)));
    const hasGhost = nodes.some(({ life, nodeId }) => life === undefined && registered.get(nodeId)?.Status === "ready");
    const isRecovering =
      asked.spec.flaw === "" && placed.some((it) => it.awaitsRestart && it.revision === asked.spec.revision);
    const flaw = hasFallback && model.scenario.rollout !== "at once" ? "" : asked.spec.flaw;
    const isFlawed = region.flaws.length > 0 || flaw !== "" || isRecovering;
    const perNode = MISFITS.some((it) => it === flaw) ? 0 : Math.floor(options.nodeCpu / TASK_CPU);
    const deployment = deployments.latest("default", JOB_ID)?.deployment;
    const allDeployments = [...(deployments.ofJob("default", JOB_ID)?.entries ?? [])].map((it) => it.deployment);
    const isCanarying = Object.values(deployment?.TaskGroups ?? {}).some(
      (it) => it.DesiredCanaries > 0 && !it.Promoted,
    );
    const awaitsTurn = deployment?.Status === "pending" || (deployment?.Status === "running" && isCanarying);
    return {
      name,
      asked,
      own: model.countOf(asked, name, group),
      known,
      total: Math.max(
        sum([...known.values()], ({ least }) => least),
        rollbackTotal,
      ),
      rollbackTotal,
      room: nodes.filter(({ life }) => life !== undefined).length * perNode,
      isIntact: links.has(name) && region.machines.every(({ life }) => life !== undefined),
      isAble: !isFlawed && !asked.isStopped && !hasGhost,
      isDraining: draining.has(name),
      isFailed:
        isRemoved ||
        kernel.nowMs - (failedAtMs.get(name) ?? -Infinity) <= SAMPLE_MS ||
        (failed.has(name) && regions.some(({ witness }) => witness.state.regions.get(name)?.Failed)),
      isRemoved,
      removed: [...failed].filter((other) => region.servers.some((it) => leads(it) && hasRemoved(it, other))),
      failed: [...region.witness.state.regions.values()].flatMap((it) => (it.Failed ? it.Region : [])),
      reaches,
      hears,
      ledAtMs: ledAtMs[n] ?? 0,
      mayReach: followerLinks.get(name) ?? [],
      mayHear: withinTwoHops(followerLinks, name),
      job: entry?.job,
      lastStop: versions[stoppedAt]?.JobModifyIndex ?? entry?.job.CreateIndex,
      trusts: versions.filter((it) => it.Stable || it.Proved).map(revisionOf),
      hasFallback,
      deployment,
      hasFailedDeployment:
        deployment?.Status === "failed" ||
        (deployment?.Status === "pending" &&
          allDeployments.some((it) => it.Status === "failed" && it.JobVersion >= (entry?.rolloutVersion ?? 0))),
      failedDeployments: allDeployments.filter(({ Status }) => Status === "failed").length,
      awaitsTurn,
      hasLeftRollout:
        asked.isPurged === true ||
        allDeployments.some((it) => it.JobVersion === entry?.rolloutVersion && it.Status === "cancelled"),
      instances,
      live,
      canaries: live.filter(({ isCanary }) => isCanary),
      placed,
      healthy: placed.filter(({ isHealthy }) => isHealthy).length,
      covers: covers.map((it) => it.Region),
    };
  });
}

function leads({ server }: Region["servers"][number]): boolean {
  return server?.leadership.term !== undefined;
}

function hasRemoved({ server }: Region["servers"][number], region: string): boolean {
  const version = server && parseRegionVersions(server.directory.self().Tags.regions).get(region);
  return version !== undefined && !isKnownVersion(version);
}

function linksOf({ regions, network }: World, speaks: (region: Region, n: number) => boolean): Map<string, string[]> {
  const isUp = (region: Region, n: number) => region.witness.state.acl.tokens.size > 0 && speaks(region, n);
  const isOpen = (from: string, to: string) => network.isOpen(`${from}-server0`, `${to}-server0`);
  const names = regions.filter(isUp).map(({ name }) => name);
  return new Map(names.map((name) => [name, names.filter((it) => isOpen(name, it) && isOpen(it, name))]));
}

function withinTwoHops(links: ReadonlyMap<string, readonly string[]>, name: string): string[] {
  return [...new Set(links.get(name)?.flatMap((it) => links.get(it) ?? []))];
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
    hasFailed: ClientStatus === "failed" && DesiredStatus === "run" && allocation.NextAllocation === "",
    missedDeadline: allocation.isHealthy === false,
    hasPassed: allocation.isHealthy === true && allocation.DeploymentID !== "",
    runs: task?.clientStatus === "running",
    awaitsRestart: task?.awaitsRestart ?? false,
    isHealthy: task?.isHealthy ?? false,
    seemsHealthy: task !== undefined && nowMs - task.healthyAtMs < SILENCE_MS,
    seemsPassing: task !== undefined && nowMs - task.passingAtMs < SILENCE_MS,
  };
}

export function ofRevision(instances: readonly Instance[], revision: number): Instance[] {
  return instances.filter((it) => it.revision === revision);
}

/** Compares by ID, so that `instances` can come from the facts of another moment. */
export function isAmong({ id }: Instance, instances: readonly Instance[]): boolean {
  return instances.some((it) => it.id === id);
}

/**
 * The regions that have a later registration of the job, which no longer names the given region. The dropped region
 * never receives that registration.
 */
export function droppersOf({ name, asked }: Facts, all: readonly Facts[]): Facts[] {
  return all.filter((it) => it.asked.write > asked.write && !(name in it.asked.spec.counts));
}

export function sum<T>(items: readonly T[], of: (item: T) => number): number {
  return items.reduce((total, item) => total + of(item), 0);
}

/** An instance is shown by its revision, with `c` if it is a canary and `?` if it is not healthy. */
export function describeFacts(all: readonly Facts[]): string {
  const describe = ({ name, own, asked, live, covers, deployment }: Facts) => {
    const { Status = "successful", Holds = [] } = deployment ?? {};
    const rollout = Status === "successful" ? [] : [Status, ...Holds.map((it) => `${it.Region} ${it.Reason}`)];
    const shown = live.map((it) => `${it.revision}${it.isCanary ? "c" : ""}${it.isHealthy ? "" : "?"}`);
    const wish = asked.isStopped ? "stopped" : `${own} of revision ${asked.spec.revision}`;
    return `${name} (${[wish, ...rollout].join(", ")}) [${shown.join(" ")}]${covers.length > 0 ? ` covers ${covers}` : ""}`;
  };
  return all.map(describe).join("; ");
}
