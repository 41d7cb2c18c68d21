// What is true of one task group in each region at one moment. Links, processes and tasks are read from the simulator, what was asked from
// the model, and allocations and covers from the region's log. Nothing comes from the reports, votes and verdicts that
// the product decides by.
import { isKnownVersion, parseRegionVersions } from "@steppe/model";
import type { Deployment, Job } from "@steppe/proto";
import { type AllocationView, jobKey } from "@steppe/state";
import { MISFITS } from "../workload/misfits.ts";
import type { Task, TaskNode } from "../world/task-node.ts";
import type { Region, World } from "../world/world.ts";
import { SAMPLE_MS } from "./history.ts";
import { type Group, JOB_ID, kindOf, revisionOf, TASK_CPU } from "./job.ts";
import { type Known, learn } from "./knowledge.ts";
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
  /** It has failed, and was not replaced yet. */
  readonly hasFailed: boolean;
  /** Its deployment waits for the progress deadline, also if it has recovered since. */
  readonly missedDeadline: boolean;
  /** Its deployment has marked it healthy. */
  readonly hasPassed: boolean;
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
  readonly known: ReadonlyMap<string, Known>;
  /** The sum of those counts, which no rollback takes below what the operator has asked for. */
  readonly total: number;
  /** How many instances of the revision that it would start fit on its live nodes. */
  readonly room: number;
  /** It has a leader, and all its processes are alive. */
  readonly isIntact: boolean;
  /** An instance that it places becomes healthy: it has a good revision to start, no flaw, and no dead node gets any. */
  readonly isAble: boolean;
  readonly hasSeveralClocks: boolean;
  readonly isDraining: boolean;
  /** An operator has declared it lost just now, or a region's log still says so. A response can undo that between two samples. */
  readonly isFailed: boolean;
  readonly isRemoved: boolean;
  /** The regions that its leader has as removed. A region that is cut off learns neither of a removal nor of a return. */
  readonly removed: readonly string[];
  /** The regions that its own log calls failed. */
  readonly failed: readonly string[];
  /** The regions that it can exchange messages with, itself included. A region needs a leader and the token for that. */
  readonly reaches: readonly string[];
  /** Those, and the ones that they reach. */
  readonly hears: readonly string[];
  /** Like `reaches` and `hears`, but a follower is enough. Such contact permits a decision, and does not oblige to one. */
  readonly mayReach: readonly string[];
  readonly mayHear: readonly string[];
  readonly job: Job | undefined;
  /** The index of its last stopped version, or of its creation. A stop or a purge, and a start, can fall between two samples. */
  readonly lastStop: number | undefined;
  /** The revisions that it has marked as stable or proved. */
  readonly trusts: readonly number[];
  /** One of those is of an earlier version, which no global stop has ended. */
  readonly hasFallback: boolean;
  /** The newest. */
  readonly deployment: Deployment | undefined;
  /** Also if a scaling has made another deployment since, which waits. */
  readonly hasFailedDeployment: boolean;
  readonly failedDeployments: number;
  /** Its deployment is pending, or its canaries are not promoted. */
  readonly awaitsTurn: boolean;
  /** A local command has cancelled its deployment of the newest registration. */
  readonly hasLeftRollout: boolean;
  readonly instances: readonly Instance[];
  /** `canaries` and `placed` together. */
  readonly live: readonly Instance[];
  readonly canaries: readonly Instance[];
  /** Without canaries, as is `healthy`. */
  readonly placed: readonly Instance[];
  readonly healthy: number;
  /** The regions whose count it has decided to run elsewhere. */
  readonly covers: readonly string[];
}

const KEY = jobKey("default", JOB_ID);
/** The longest that the servers wait for a heartbeat. */
export const SILENCE_MS = 6000;

export function factsOf(
  world: World,
  { model, draining, failed, failedAtMs }: Operator,
  before: readonly Facts[],
  group: Group,
): Facts[] {
  const { regions, options, kernel } = world;
  model.observe();
  const links = linksOf(world, leads);
  const followerLinks = linksOf(world, (it) => leads(it) || it.serves);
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
        group === "main" ? model.rollbackTotal : 0,
      ),
      room: nodes.filter(({ life }) => life !== undefined).length * perNode,
      isIntact: links.has(name) && region.machines.every(({ life }) => life !== undefined),
      isAble: !isFlawed && !asked.isStopped && !hasGhost,
      hasSeveralClocks: region.servers.length > 1,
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

function linksOf({ regions, network }: World, speaks: typeof leads): Map<string, string[]> {
  const isUp = ({ servers, witness }: Region) => witness.state.acl.tokens.size > 0 && servers.some(speaks);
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

/** Whether another sample's list has the instance. */
export function isAmong({ id }: Instance, instances: readonly Instance[]): boolean {
  return instances.some((it) => it.id === id);
}

/** The regions with a later registration that drops this one. Such a registration is never delivered to it. */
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
