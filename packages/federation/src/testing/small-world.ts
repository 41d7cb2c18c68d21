// A model of three regions and one job of two groups, small enough to try every order of events. The planner is the
// real `planJob`. Regions, their reports and the scheduler are plain data, so that equal states are explored once.
//
// Time passes in rounds as long as the job's failover time. In a round, all regions plan at once from the reports of
// the round before, so every view lags, and none sees what has just happened or what the others decide meanwhile.
import { MILLISECOND, majorityOf } from "@steppe/model";
import {
  Deployment,
  GroupReport,
  type JobFailover,
  JobReport,
  type RegionRecord,
  RegionReport,
  type RolloutHold,
  RolloutProgress,
} from "@steppe/proto";
import { hasProved } from "../plan/next-step.ts";
import type { Plan, planJob } from "../plan/plan.ts";
import type { WholeJob } from "../plan/whole-job.ts";
import type { ObservedJob } from "../view/observed-jobs.ts";
import type { FederationView, Peer } from "../view/view.ts";

export const NAMES = ["us", "eu", "ap"] as const;
export const GROUPS = [0, 1] as const;
const ROUND_MS = 10_000;
const ROUND = ROUND_MS * MILLISECOND;
/** Durations are capped at this many rounds, because no rule distinguishes longer ones. */
const ROUNDS_MAX = 2;
const POLICY = { afterMs: ROUND_MS, failbackMs: ROUNDS_MAX * ROUND_MS, standbys: [], movesUnhealthy: false };
const STRATEGY = { MaxParallel: 1, OnFailure: "" };
const ACTIVE = ["pending", "running", "blocked", "unblocking"];

/** The initial version, and two updates that each rename the first group. Instances of `bad` never become healthy. */
export type Version = "first" | "good" | "bad";

export interface Region {
  readonly name: string;
  isUp: boolean;
  isCut: boolean;
  isRemoved: boolean;
  hasNodes: boolean;
  isDraining: boolean;
  /** The regions for which an operator has run `region fail` in this region. */
  failed: string[];
  /** The number of the region's newest registration. */
  write: number;
  version: Version;
  /** Rounds since the region received `version`. */
  age: number;
  isStopped: boolean;
  isReverted: boolean;
  /** The region's own count of each group. */
  own: number[];
  proved: Version[];
  deployment: { status: string; hasPlaced: boolean; unhealthyFor: number; holds: readonly RolloutHold[] };
  /** The instances of each group. */
  instances: Instance[][];
  decided: Pick<JobFailover, "Covers" | "Extra">;
  /** This region's view of each region, in the order of `NAMES`. */
  seen: Sight[];
}

export interface Instance {
  readonly version: Version;
  isHealthy: boolean;
}

/** A region's last report, and for how many rounds it has been silent, healthy or without nodes: -1 if it is not. */
interface Sight {
  readonly report: Report;
  readonly silentFor: number;
  readonly healthyFor: number;
  readonly noNodesFor: number;
  /** For each group, how many instances the region has lacked for a whole round. */
  readonly short: readonly number[];
}

interface Report {
  readonly job: JobReport;
  readonly progress: RolloutProgress;
  readonly isDraining: boolean;
  readonly failed: readonly string[];
  readonly silentFor: readonly number[];
}

export interface World {
  now: number;
  /** The versions that were registered, and through which region. A registration's number is its position, from 1. */
  writes: { readonly version: Version; readonly origin: string }[];
  regions: Region[];
}

/** What a round did to the instances of one group in one region. */
export interface Change {
  readonly region: Region;
  readonly group: number;
  /** How many healthy instances were stopped to meet the plan's count, and how many were replaced by an update. */
  readonly stopped: number;
  readonly replaced: number;
  readonly started: readonly Version[];
}

export function firstWorld(): World {
  const regions = NAMES.map((name, n): Region => {
    const own = [n === 0 ? 2 : 1, 1];
    return {
      name,
      isUp: true,
      isCut: false,
      isRemoved: false,
      hasNodes: true,
      isDraining: false,
      failed: [],
      write: 1,
      version: "first",
      age: ROUNDS_MAX,
      isStopped: false,
      isReverted: false,
      own,
      proved: ["first"],
      deployment: deploymentOf("successful"),
      instances: own.map((length) => Array.from({ length }, () => ({ version: "first", isHealthy: true }))),
      decided: { Covers: [], Extra: [] },
      seen: [],
    };
  });
  const world: World = { now: 100 * ROUND, writes: [{ version: "first", origin: "us" }], regions };
  exchangeReports(world);
  return world;
}

/** The copy shares reports and decisions with the original, because they are never mutated. */
export function copyOf({ now, writes, regions }: World): World {
  const copy = (it: Region): Region => ({
    ...it,
    deployment: { ...it.deployment },
    instances: it.instances.map((group) => group.map((instance) => ({ ...instance }))),
  });
  return { now, writes, regions: regions.map(copy) };
}

/** A deduplication key, equal for worlds that differ only in absolute time. */
export function keyOf({ now, writes, regions }: World): string {
  const drains = regions.map(({ name, decided }) => decided.Covers.find(({ Region }) => Region === name)?.Since);
  const drain = (name: string, id: number) => Number(id === drains[regions.findIndex((it) => it.name === name)]);
  const sightKey = ({ report: { job, progress, ...report }, ...sight }: Sight) => [
    ...Object.values({ ...sight, report: Object.values(report) }),
    Object.values(progress),
    [job.Stopped, job.NoNodes, job.Covers, job.Groups.map(Object.values)],
    Object.entries(job.Drains).map(([name, id]) => drain(name, id)),
  ];
  const regionKey = ({ decided, seen, instances, deployment, ...rest }: Region) => [
    Object.values(rest),
    Object.values(deployment),
    instances.map((group) => group.map(Object.values)),
    decided.Covers.map((it) => [it.Region, it.Reason, it.Since === now, drain(it.Region, it.Drain)]),
    decided.Extra.map(Object.values),
    seen.map(sightKey),
  ];
  return JSON.stringify([writes, regions.map(regionKey)]);
}

export function deploymentOf(status: string): Region["deployment"] {
  return { status, hasPlaced: false, unhealthyFor: 0, holds: [] };
}

export function reaches(a: Region, b: Region): boolean {
  return a.isUp && b.isUp && (a === b || !(a.isCut || b.isCut));
}

export function ownOf({ isStopped, own }: Region, group: number): number {
  return isStopped ? 0 : (own[group] ?? 0);
}

export function register(world: World, region: Region, write: number): void {
  const version = world.writes[write - 1]?.version ?? "first";
  const own = firstCounts(region);
  setVersion(region, version);
  Object.assign(region, { write, own, isStopped: false, isReverted: false, deployment: deploymentOf("pending") });
}

export function setVersion(region: Region, version: Version): void {
  const renamed = ({ Name, Count }: JobFailover["Extra"][number]) => ({
    Name: nameOf(version, Name === "db" ? 1 : 0),
    Count,
  });
  Object.assign(region, { version, age: 0, decided: { ...region.decided, Extra: region.decided.Extra.map(renamed) } });
}

export function playRound(world: World, plan: typeof planJob): Change[] {
  world.now += ROUND;
  const up = world.regions.filter(({ isUp }) => isUp);
  for (const region of up) {
    const sources = up.filter((it) => reaches(region, it) && !it.isStopped && !it.isReverted);
    const newest = Math.max(...sources.map(({ write }) => write));
    if (newest > region.write) register(world, region, newest);
  }
  const plans = up.map((region) => plan(viewOf(world, region), wholeJobOf(world, region)));
  const changes = up.flatMap((region, n) => carryOut(region, plans[n] as Plan));
  exchangeReports(world);
  return changes;
}

function firstCounts({ name }: Pick<Region, "name">): number[] {
  return [name === NAMES[0] ? 2 : 1, 1];
}

function nameOf(version: Version, group: number): string {
  return group === 0 ? `web-${version}` : "db";
}

function wantedOf(region: Region, group: number): number {
  const extra = region.decided.Extra.find(({ Name }) => Name === nameOf(region.version, group))?.Count ?? 0;
  return region.isStopped ? 0 : Math.max(0, ownOf(region, group) + extra);
}

function carryOut(region: Region, { counts, step }: Plan): Change[] {
  const { deployment, version } = region;
  region.decided = counts;
  region.age = Math.min(ROUNDS_MAX, region.age + 1);
  if (step?.kind === "fail") deployment.status = "failed";
  if (step?.kind === "move") Object.assign(deployment, { status: step.status, holds: step.holds ?? [] });
  const hasHeardProof = region.seen.some(
    ({ report: { progress } }) => progress.Rollout === region.write && hasProved(progress),
  );
  if (step !== undefined && hasHeardProof) prove(region);
  for (const instance of region.instances.flat()) instance.isHealthy = instance.version !== "bad";
  const isHealthy = GROUPS.every((group) => {
    const instances = region.instances[group] ?? [];
    return (
      instances.length >= wantedOf(region, group) && instances.every((it) => it.version === version && it.isHealthy)
    );
  });
  if (deployment.status === "running" && isHealthy) {
    deployment.status = "blocked";
    if (region.instances.every(({ length }) => length > 0)) prove(region);
  }
  const changes = GROUPS.map((group) => schedule(region, group));
  const isFailing = deployment.status === "running" && region.instances.flat().some((it) => it.version === "bad");
  deployment.unhealthyFor = isFailing ? deployment.unhealthyFor + 1 : 0;
  if (deployment.unhealthyFor > ROUNDS_MAX) Object.assign(deployment, { status: "failed", unhealthyFor: 0 });
  return changes;
}

function prove(region: Region): void {
  region.proved = [...region.proved.filter((it) => it !== region.version), region.version];
}

/** Models one scheduler pass over a group, with `max_parallel = 1`. */
function schedule(region: Region, group: number): Change {
  const { version, deployment, proved } = region;
  const instances = region.instances[group] ?? [];
  const wanted = wantedOf(region, group);
  const isOwnTurn = ["running", "successful"].includes(deployment.status) || region.isReverted;
  const fallback = proved.at(-1) ?? "first";
  const started: Version[] = [];
  const start = (it: Version) => {
    instances.push({ version: it, isHealthy: false });
    started.push(it);
    deployment.hasPlaced ||= it === version;
  };
  instances.sort((a, b) => Number(b.isHealthy) - Number(a.isHealthy));
  const stopped = instances.splice(wanted).filter(({ isHealthy }) => isHealthy).length;
  if (!region.hasNodes) return { region, group, stopped, replaced: 0, started };
  while (instances.length < wanted) start(isOwnTurn && instances.length < ownOf(region, group) ? version : fallback);
  const mayReplace = isOwnTurn && !instances.some((it) => it.version === version && !it.isHealthy);
  const at = instances.findLastIndex(
    (it) => it.version !== version && (mayReplace || (!isOwnTurn && it.version === "bad")),
  );
  const [old] = at < 0 ? [] : instances.splice(at, 1);
  if (old !== undefined) start(isOwnTurn ? version : fallback);
  instances.sort((a, b) => a.version.localeCompare(b.version) || Number(a.isHealthy) - Number(b.isHealthy));
  return { region, group, stopped, replaced: Number(old?.isHealthy ?? false), started };
}

function reportOf(region: Region): Report {
  const { write: Rollout, version, deployment, decided, isReverted: Reverted } = region;
  const Groups = GROUPS.map((group) => {
    const instances = region.instances[group] ?? [];
    const healthy = instances.filter(({ isHealthy }) => isHealthy);
    const Wanted = wantedOf(region, group);
    return GroupReport.create({
      Name: nameOf(version, group),
      Own: ownOf(region, group),
      Wanted,
      Placed: instances.length,
      Healthy: healthy.length,
      Current: healthy.filter((it) => it.version === version).length,
      Blocked: instances.length < Wanted && !region.hasNodes,
    });
  });
  const Covers = decided.Covers.map(({ Region }) => Region);
  const Drains = Object.fromEntries(decided.Covers.flatMap(({ Region, Drain }) => (Drain ? [[Region, Drain]] : [])));
  const NoNodes = !region.hasNodes && !region.isStopped;
  const Proved = !Reverted && region.proved.includes(version);
  const Idle = Groups.every(({ Wanted }) => Wanted === 0);
  return {
    job: { ...NO_REPORT, Rollout, Stopped: region.isStopped, Reverted, NoNodes, Covers, Drains, Groups },
    progress: RolloutProgress.create({
      Rollout,
      Status: deployment.status,
      Placed: deployment.hasPlaced,
      LostInTurn: deployment.holds.flatMap(({ Region, Reason }) => (Reason === "lost" ? Region : [])),
      Idle,
      Reverted,
      Proved,
    }),
    isDraining: region.isDraining,
    failed: region.failed,
    silentFor: region.seen.map(({ silentFor }) => silentFor),
  };
}

const NO_REPORT = JobReport.create();

function exchangeReports({ regions }: World): void {
  const reports = regions.map(reportOf);
  const longer = (holds: boolean, rounds = -1) => (holds ? Math.min(ROUNDS_MAX, rounds + 1) : -1);
  const missing = (report: Report | undefined, group: number) => {
    const { Wanted = 0, Healthy = 0 } = report?.job.Groups[group] ?? {};
    return Math.max(0, Wanted - Healthy);
  };
  for (const region of regions.filter(({ isUp }) => isUp)) {
    region.failed = region.failed.filter((name) => !regions.some((it) => it.name === name && reaches(region, it)));
    region.seen = regions.map((other, n): Sight => {
      const [last, report] = [region.seen[n], reports[n] as Report];
      if (last !== undefined && !reaches(region, other))
        return { ...last, silentFor: longer(true, last.silentFor), healthyFor: -1, noNodesFor: -1, short: [] };
      const isHealthy = !report.isDraining && report.job.Groups.every(({ Own, Current }) => Current >= Own);
      return {
        report,
        silentFor: -1,
        healthyFor: longer(isHealthy, last?.report.job.Rollout === report.job.Rollout ? last.healthyFor : -1),
        noNodesFor: longer(report.job.NoNodes, last?.noNodesFor),
        short: GROUPS.map((group) => Math.min(missing(report, group), missing(last?.report, group))),
      };
    });
  }
}

function observed({ report, healthyFor, noNodesFor, short }: Sight): ObservedJob {
  const ms = (rounds: number) => (rounds < 0 ? undefined : rounds * ROUND_MS);
  const shortfall = (name: string) => short[name === "db" ? 1 : 0] ?? 0;
  return { report: report.job, healthyForMs: ms(healthyFor), noNodesForMs: ms(noNodesFor), shortfall };
}

function recordsOf(
  { now }: World,
  name: string,
  { isDraining, failed, silentFor }: Omit<Report, "job" | "progress">,
): RegionRecord[] {
  return NAMES.map((Region, n) => {
    const [rounds = -1, Failed] = [silentFor[n], failed.includes(Region)];
    const Since = rounds < 0 ? 0 : now - rounds * ROUND;
    return {
      Region,
      Unreachable: rounds >= 0 || Failed,
      Since,
      Failed,
      Draining: isDraining && Region === name,
      Problem: "",
    };
  });
}

const NO_REGION_REPORT = RegionReport.create();

function viewOf(world: World, region: Region): FederationView {
  const { now, regions } = world;
  const peers = regions.flatMap(({ name, isRemoved }, n): [string, Peer][] => {
    const sight = region.seen[n] as Sight;
    const isHeard = sight.silentFor < 0;
    const report = { ...NO_REGION_REPORT, Region: name, Now: now, Regions: recordsOf(world, name, sight.report) };
    const peer = {
      isPolled: true,
      isRelayed: false,
      heardForMs: Infinity,
      registrations: undefined,
      silentForMs: isHeard ? undefined : sight.silentFor * ROUND_MS,
      report: isHeard ? report : undefined,
      job: () => observed(sight),
      progress: () => (isHeard ? sight.report.progress : undefined),
    };
    return name === region.name || isRemoved ? [] : [[name, peer]];
  });
  const records = recordsOf(world, region.name, {
    ...region,
    silentFor: region.seen.map(({ silentFor }) => silentFor),
  });
  const majority = majorityOf(peers.length + 1);
  return {
    region: region.name,
    now,
    records: new Map(records.map((it) => [it.Region, it])),
    peers: new Map(peers),
    majority,
  };
}

/** The count of `other` as `region` knows it: the last reported count, unless a later registration has reset it. */
export function knownCount(region: Region, other: number, group: number): number {
  const { job } = (region.seen[other] as Sight).report;
  const name = NAMES[other] as string;
  if (name === region.name) return ownOf(region, group);
  return (
    (job.Rollout >= region.write || region.isReverted ? job.Groups[group]?.Own : firstCounts({ name })[group]) ?? 0
  );
}

function wholeJobOf(world: World, region: Region): WholeJob {
  const { name, version, write, deployment, proved } = region;
  const [report, self] = [reportOf(region), region.seen[world.regions.indexOf(region)] as Sight];
  const lastSeen = region.seen.flatMap(({ report: { progress } }, n) =>
    NAMES[n] !== name && progress.Rollout === write ? [[NAMES[n] as string, progress] as const] : [],
  );
  const rollout = {
    strategy: STRATEGY,
    progress: report.progress,
    holds: deployment.holds,
    deployment: Deployment.create({ Status: deployment.status, IsMultiregion: true }),
    origin: world.writes[write - 1]?.origin,
    isOutdated: region.instances.flat().some((it) => it.version !== version),
    lastSeen: new Map(lastSeen),
    rejectionBy: () => undefined,
  };
  return {
    key: "default/web",
    regions: world.regions.map((it, n) => ({
      name: it.name,
      membership: it.isRemoved ? "removed" : "known",
      own: new Map(GROUPS.map((group) => [nameOf(version, group), knownCount(region, n, group)])),
      weight: undefined,
    })),
    submitTime: world.now - region.age * ROUND,
    here: observed({ ...self, report }),
    isProved: proved.includes(version),
    versions: new Map(
      GROUPS.map((group) => [nameOf(version, group), { version: 0, isEarlier: proved.at(-1) !== version }]),
    ),
    needsProof: true,
    restored: new Map(),
    inForce: region.isReverted ? 1 : write,
    reverted: region.isReverted ? [write] : [],
    failover: POLICY,
    decided: region.decided,
    rollout: ACTIVE.includes(deployment.status) ? rollout : undefined,
    singleton: undefined,
  };
}
