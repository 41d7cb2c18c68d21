// Why allocations find no node, with the help of the region's nodes: they tell a datacenter that has none from one whose
// nodes are down, and which of a group's drivers is missing.
import { own } from "@steppe/proto/own";
import type { AllocMetric, Evaluation, JobPlanResponse, NodeListStub, ParsedJob } from "../../gen/bodies.ts";
import type { ApiClient } from "../calls/api-client.ts";
import { briefly } from "./briefly.ts";
import {
  causeOf,
  datacentersText,
  driversOf,
  each,
  type GroupNeeds,
  type JobNeeds,
  MISSING_DRIVERS,
  type Obstacle,
  obstacle,
  unplacedReason,
  wantedGroups,
  whereOf,
} from "./obstacle.ts";
import type { Reason } from "./reason.ts";
import { foundNoNode, placesNothing } from "./why-not-running.ts";

/** Pages poll for reasons, so a longer list is not read. */
const NODES_MAX = 500;

/** A group that could not be placed. For a system job that suits no node, `group` is empty and there is no metric. */
export interface Unplaced {
  readonly group: string;
  readonly metric?: AllocMetric | undefined;
  readonly cause: string;
}

type Failure = Omit<Unplaced, "cause">;

/** Whether the metric alone leaves a name open. */
const needsNames = ({ metric }: Failure): boolean =>
  metric === undefined || metric.NodesEvaluated === 0 || Object.keys(metric.ConstraintFiltered ?? {}).some(isLack);

const isLack = (filter: string): boolean => filter.startsWith("missing ");

export const isVague = (reason: Reason): boolean => reason.kind === "unplaced" && needsNames(reason);

/** The reasons, with what the nodes add to those of placement. `api` asks the job's region. Does not reject. */
export async function withNodes(api: ApiClient, job: JobNeeds, reasons: readonly Reason[]): Promise<Reason[]> {
  return reworded(job, reasons, reasons.some(isVague) ? await readObstacle(api) : obstacle);
}

export function reworded(job: JobNeeds, reasons: readonly Reason[], why: Obstacle): Reason[] {
  return reasons.map((it) => (isVague(it) ? unplacedReason(job, it.group, it.metric, why) : it));
}

/** What a plan could not place. `api` asks the region that made it. Does not reject. */
export async function explainPlan(api: ApiClient, job: ParsedJob, plan: JobPlanResponse): Promise<Unplaced[]> {
  const failures = await planFailures(api, job, plan);
  const here = job.Multiregion?.Regions?.find(({ Name }) => Name === api.connection.region);
  const Datacenters = (here?.Datacenters?.length ? here.Datacenters : job.Datacenters) ?? null;
  const regional = { ...job, Datacenters, NodePool: here?.NodePool || job.NodePool };
  return withCauses(regional, failures, failures.some(needsNames) ? await readObstacle(api) : obstacle);
}

async function planFailures(api: ApiClient, job: ParsedJob, plan: JobPlanResponse): Promise<Failure[]> {
  const isWanted = job.Type?.startsWith("sys") && !job.Stop && wantedGroups(job).length > 0;
  if (!isWanted || !placesNothing(plan.Annotations)) return groupFailures(plan.FailedTGAllocs);
  if (!job.Multiregion || plan.Diff?.Type !== "None") return [{ group: "" }];
  // Nothing is placed while the rollout of the unchanged job waits for other regions.
  const name = { id: job.ID, namespace: job.Namespace || "default" };
  const deployment = await briefly(api, (it) => it.call("GET /v1/job/{id}/deployment", name));
  return deployment?.Status === "pending" ? [] : [{ group: "" }];
}

/** What each of these evaluations of one region could not place, by its ID. Does not reject. */
export async function explainEvaluations(
  api: ApiClient,
  evaluations: readonly Evaluation[],
): Promise<Map<string, Unplaced[]>> {
  const troubled = evaluations.filter(mayHaveFailures);
  let read: ReturnType<typeof readNodes> | undefined;
  const byJob = Map.groupBy(troubled, ({ Namespace, JobID }) => `${Namespace}/${JobID}`);
  const explained = [...byJob.values()].map(async (its) => {
    const { Namespace: namespace, JobID: id } = its[0] as Evaluation;
    const versions = await briefly(api, (it) => it.call("GET /v1/job/{id}/versions", { id, namespace }));
    const found = its.map(async (it): Promise<[string, Unplaced[]]> => {
      // The job may have been corrected since. Versions come newest first.
      const job = versions?.Versions?.find(({ JobModifyIndex }) => JobModifyIndex <= it.ModifyIndex);
      const failures: Failure[] = job && foundNoNode(job, it) ? [{ group: "" }] : groupFailures(it.FailedTGAllocs);
      if (job === undefined || !failures.some(needsNames)) return [it.ID, withCauses(job ?? {}, failures, obstacle)];
      read ??= readNodes(api);
      const nodes = await read;
      // Without a metric, nothing else shows that the nodes are still as the scheduler saw them.
      const areStale = !failures[0]?.metric && nodes?.some(({ ModifyIndex }) => ModifyIndex > it.ModifyIndex);
      return [it.ID, withCauses(job, failures, nodes && !areStale ? obstacleAmong(nodes) : obstacleOfJob)];
    });
    return await Promise.all(found);
  });
  return new Map((await Promise.all(explained)).flat());
}

export function mayHaveFailures({ Status, Type, FailedTGAllocs, PlanAnnotations }: Evaluation): boolean {
  if (Status === "canceled") return false;
  return groupFailures(FailedTGAllocs).length > 0 || (Type.startsWith("sys") && placesNothing(PlanAnnotations));
}

function groupFailures(failures: Evaluation["FailedTGAllocs"]): Failure[] {
  return Object.entries(failures ?? {}).map(([group, metric]) => ({ group, metric }));
}

function withCauses(job: JobNeeds, failures: readonly Failure[], why: Obstacle): Unplaced[] {
  return failures.map((it) => ({ ...it, cause: causeOf(job, it.group, it.metric, why) }));
}

/** Without the right to read the nodes, the words come from the job alone. */
export async function readObstacle(api: ApiClient): Promise<Obstacle> {
  const nodes = await readNodes(api);
  return nodes === undefined ? obstacleOfJob : obstacleAmong(nodes);
}

async function readNodes(api: ApiClient): Promise<readonly NodeListStub[] | undefined> {
  const nodes = await briefly(api, (it) => it.call("GET /v1/nodes", { query: { per_page: NODES_MAX + 1 } }));
  return nodes !== undefined && nodes.length <= NODES_MAX ? nodes : undefined;
}

/** The nodes may have changed since the metric was taken, so they count only where they agree with it. */
function obstacleAmong(nodes: readonly NodeListStub[]): Obstacle {
  return (job, group, metric) => {
    const pool = job.NodePool || "default";
    const patterns = job.Datacenters?.length ? job.Datacenters : ["*"];
    const named = new RegExp(`^(${patterns.map(globSource).join("|")})$`);
    const inDatacenters = nodes.filter(({ Datacenter }) => named.test(Datacenter));
    const inPlace = inDatacenters.filter(({ NodePool }) => pool === "all" || (NodePool || "default") === pool);
    const ready = inPlace.filter((it) => stateOf(it) === "eligible");
    if (ready.length === 0 && !metric?.NodesEvaluated) {
      const datacenters = datacentersText(patterns);
      if (nodes.length === 0) return "the region has no nodes";
      if (inDatacenters.length === 0) return `no node is in ${datacenters}`;
      if (inPlace.length === 0) return `no node${datacenters && ` in ${datacenters}`} is in node pool "${pool}"`;
      const states = [...Map.groupBy(inPlace, stateOf)].map(([state, its]) => `${its.length} ${state}`);
      return `no node${whereOf(job)} is ready and eligible (${states.sort().join(", ")})`;
    }
    const absent = driversOf(group).filter((driver) => !ready.some((it) => hasDriver(it, driver)));
    const scarce = driversOf(group).filter((driver) => !ready.every((it) => hasDriver(it, driver)));
    const drivers = absent.length > 0 ? absent : scarce;
    if (metric !== undefined) return obstacleOfJob(job, group, metric, drivers.length > 0 ? drivers : undefined);
    // A driver that no node has is cause enough, whatever else the group needs.
    return absent.length > 0
      ? obstacleOfJob({ ...job, Constraints: null }, undefined, undefined, absent)
      : obstacleOfJob(job, group, undefined, scarce);
  };
}

/**
 * Without a metric, it is not known which demand the nodes fail, so all are named. `scarce` are the drivers that ready
 * nodes lack; it is undefined if the nodes are not known, and then none may be ready.
 */
function obstacleOfJob(
  job: JobNeeds,
  group: GroupNeeds | undefined,
  metric: AllocMetric | undefined,
  scarce?: readonly string[],
): string {
  const tasks = group?.Tasks ?? [];
  const devices = tasks.flatMap((it) => it.Resources?.Devices ?? []).map((it) => it.Name);
  const volumes = Object.values(group?.Volumes ?? {}).map((it) => it.Source);
  const needs = new Map([
    [MISSING_DRIVERS, each("has driver", scarce ?? driversOf(group))],
    ["missing devices", each("has device", devices)],
    ["missing compatible host volumes", each("can mount volume", volumes)],
    ["missing network", each("has network", networksOf(group))],
  ]);
  if (metric !== undefined) return obstacle(job, group, metric, needs);
  const constraints = [job, group, ...tasks]
    .flatMap((it) => it?.Constraints ?? [])
    .filter(({ Operand }) => !Operand?.startsWith("distinct_"))
    .map((it) => `${it.LTarget} ${it.Operand || "="} ${it.RTarget ?? ""}`.trim());
  const demands = [each("satisfies", constraints), ...needs.values()].filter(Boolean);
  if (scarce === undefined) return `no node${whereOf(job)} ${["is ready", ...demands].join(" and ")}`;
  return `no ready node${whereOf(job)} ${demands.join(" and ") || "suits it"}`;
}

/** The modes and host networks that not every node has. */
function networksOf(group: GroupNeeds | undefined): string[] {
  const names = (group?.Networks ?? []).flatMap(({ Mode, ReservedPorts, DynamicPorts }) => [
    Mode,
    ...[...(ReservedPorts ?? []), ...(DynamicPorts ?? [])].map(({ HostNetwork }) => HostNetwork),
  ]);
  return names.filter((it) => it && !["host", "none", "default"].includes(it));
}

/** A star stands for any text. */
const globSource = (pattern: string): string => pattern.replace(/[$()+.?[\\\]^{|}]/g, "\\$&").replace(/\*+/g, ".*");

function stateOf({ Status, Drain, SchedulingEligibility }: NodeListStub): string {
  if (Status !== "ready") return Status;
  return Drain ? "draining" : SchedulingEligibility;
}

function hasDriver({ Drivers }: NodeListStub, driver: string): boolean {
  const info = own(Drivers ?? {}, driver);
  return info?.Detected === true && info.Healthy;
}
