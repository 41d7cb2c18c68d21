// Reads a job's state in one region, and explains why some of its allocations are not up.
import {
  type AllocListStub,
  diagnose,
  isActive,
  type Job,
  type JobRegions,
  type Reason,
  type ResponseOf,
  type Route,
  type ServiceRegistration,
} from "@steppe/api-client";
import { apiAt } from "../http/api.ts";
import { onAnyServer, readRegion } from "./servers.ts";
import { type JobSpec, namespaceOf } from "./spec.ts";
import type { JobTarget } from "./target.ts";

const DETAILS_TIMEOUT_MS = 1_000;

export interface RegionalJob {
  readonly target: JobTarget;
  readonly region: string;
  readonly job: Job;
  /** The allocations of all versions of the job. */
  readonly allocations: readonly AllocListStub[];
  /** Calls an API route in this region, with the job's ID as `{id}`. */
  read<R extends Route>(route: R): Promise<ResponseOf<R>>;
}

export async function readRegionalJob(target: JobTarget, spec: JobSpec, region: string): Promise<RegionalJob> {
  const options = { id: spec.ID, namespace: namespaceOf(spec) };
  const read: RegionalJob["read"] = (route) => readRegion(target, region, route, options);
  const [job, allocations] = await Promise.all([read("GET /v1/job/{id}"), read("GET /v1/job/{id}/allocations")]);
  return { target, region, job, allocations, read };
}

/** A job's current allocations (neither stopped nor replaced), grouped by status. */
export interface Tally {
  readonly current: readonly AllocListStub[];
  readonly up: readonly AllocListStub[];
  /** The allocations that may still come up. */
  readonly pending: readonly AllocListStub[];
  readonly failed: readonly AllocListStub[];
}

/**
 * Groups the job's current allocations by status. A completed batch allocation counts as up. For a pending or running
 * allocation, `isUp` decides.
 */
export function tally(
  job: Job,
  allocations: readonly AllocListStub[],
  isUp: (active: AllocListStub) => boolean,
): Tally {
  const current = allocations.filter(isWanted);
  const isDone = ({ ClientStatus }: AllocListStub): boolean =>
    ClientStatus === "complete" && job.Type.endsWith("batch");
  return {
    current,
    up: current.filter((it) => (isActive(it) ? isUp(it) : isDone(it))),
    pending: current.filter((it) => isActive(it) && !isUp(it)),
    failed: current.filter(({ ClientStatus }) => ClientStatus === "failed"),
  };
}

/** Whether the allocation is neither stopped nor replaced. */
export function isWanted({ DesiredStatus, NextAllocation }: AllocListStub): boolean {
  return DesiredStatus === "run" && !NextAllocation;
}

/** Whether a task is waiting to restart. The allocation's status hides that as long as any other task runs. */
export function isRestarting({ TaskStates }: AllocListStub): boolean {
  return Object.values(TaskStates ?? {}).some(({ State, Restarts }) => State === "pending" && Restarts > 0);
}

/**
 * How many allocations the job should run. A system job's count depends on the nodes, so it is taken from the `placed`
 * allocations.
 */
export function wantedCount({ Type, TaskGroups }: Job, placed: readonly AllocListStub[]): number {
  if (Type.startsWith("sys")) return Math.max(new Set(placed.map((it) => `${it.NodeName} ${it.TaskGroup}`)).size, 1);
  return (TaskGroups ?? []).reduce((sum, { Count }) => sum + (Count ?? 1), 0);
}

/**
 * Whether the job is unlikely to come up: none of its allocations is still starting, and some are unplaced or have
 * failed, with no failure that rescheduling may mend.
 */
export function isStuck(
  pending: readonly AllocListStub[],
  failed: readonly AllocListStub[],
  isUnplaced: boolean,
): boolean {
  return pending.length === 0 && (isUnplaced || failed.length > 0) && failed.every(hasFailedPermanently);
}

/** A message that names a running allocation that has yet to register a service with the `nomad` provider. */
export function unregistered(
  job: Job,
  running: readonly AllocListStub[],
  registrations: readonly ServiceRegistration[],
): string | undefined {
  const serving = (job.TaskGroups ?? [])
    .filter((group) =>
      [group, ...(group.Tasks ?? [])].some(({ Services }) => Services?.some(({ Provider }) => Provider === "nomad")),
    )
    .map(({ Name }) => Name);
  const registered = registrations.map(({ AllocID }) => AllocID);
  const missing = running.find(({ ID, TaskGroup }) => serving.includes(TaskGroup) && !registered.includes(ID));
  return missing && `${missing.Name} has registered no service`;
}

/**
 * Why a singleton is not ready; undefined if a region holds its lease, and every reachable region has the job, and so
 * could take over.
 */
export function leaseObstacle({ Singleton, Regions }: JobRegions): string | undefined {
  if (Singleton?.Status !== "held")
    return `no region holds its lease: ${Singleton?.Reason ?? "it is no singleton yet"}`;
  const lacking = Regions?.find(({ Contact, Job }) => Contact === "reachable" && !Job);
  return lacking && `${lacking.Region} does not have it`;
}

/**
 * A failure is final if no rescheduling is planned. Because services are rescheduled forever, it also counts as final
 * if the allocation never started, or already replaces a failed allocation.
 */
function hasFailedPermanently({ FollowupEvalID, RescheduleTracker, TaskStates }: AllocListStub): boolean {
  const hasStarted = Object.values(TaskStates ?? {}).some(({ Events }) =>
    Events?.some(({ Type }) => Type === "Started"),
  );
  return !FollowupEvalID || !hasStarted || Boolean(RescheduleTracker?.Events?.length);
}

/** The reasons of the job's present version. They lack what a node that hangs would have added. */
export async function reasonsOf({ target, region, job, allocations, read }: RegionalJob): Promise<Reason[]> {
  const state = { job, allocations, evaluations: await read("GET /v1/job/{id}/evaluations") };
  const scope = { namespace: job.Namespace, signal: AbortSignal.timeout(DETAILS_TIMEOUT_MS) };
  return await onAnyServer(target, region, ({ directHttp }) =>
    diagnose(apiAt(directHttp, target.token, DETAILS_TIMEOUT_MS).with(scope), state),
  );
}
