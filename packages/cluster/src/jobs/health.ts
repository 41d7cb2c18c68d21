// Finds the obstacles that still keep a submitted job from being healthy in all its regions.
import { setTimeout as sleep } from "node:timers/promises";
import {
  type AllocListStub,
  type Deployment,
  type JobRegion,
  type JobState,
  type RegionDeploy,
  type TaskGroup,
  watchRegion,
  whyNotRunning,
} from "@steppe/api-client";
import {
  errorOutput,
  isActive,
  isRestarting,
  isStuck,
  leaseObstacle,
  runsAllocations,
  tally,
  unregistered,
  wantedCount,
} from "./regional-job.ts";
import { readRegion, regionApi } from "./servers.ts";
import { isSingleton, type JobSpec, namespaceOf } from "./spec.ts";
import type { Registration } from "./submit.ts";
import { agentOf, type JobTarget } from "./target.ts";

/**
 * Longer than a server waits for another region that has just become unreachable, so that the server's response, which
 * names that region, arrives in time.
 */
const ALL_REGIONS_TIMEOUT_MS = 15_000;
/** The longest time between two looks. No blocking query sees a node's process end, or a check begin to pass. */
const POLL_MS = 200;

/** The job in one region. */
interface Regional extends JobState, Pick<RegionDeploy, "deployments"> {
  readonly target: JobTarget;
  readonly region: string;
}

interface Finding {
  readonly text: string;
  /** The underlying causes, one line each. */
  readonly reasons?: readonly string[];
  /** Waiting longer is unlikely to help. */
  readonly isFinal?: boolean;
}

export interface Obstacle extends Finding {
  readonly region: string;
}

/** Yields, again and again, what still keeps the job from being healthy. A region that does not respond is listed too. */
export async function* watchObstacles(
  target: JobTarget,
  spec: JobSpec,
  { region, index }: Registration,
): AsyncGenerator<Obstacle[], never> {
  for (; ; await sleep(POLL_MS)) {
    try {
      if (spec.Multiregion?.Regions?.length) yield await inAllRegions(target, spec, region);
      else
        for await (const it of watchJob(target, spec, region))
          yield await inRegion(region, () => inspectVersion(it, index));
    } catch (error) {
      yield [{ region, text: (error as Error).message }];
    }
  }
}

async function* watchJob(target: JobTarget, spec: JobSpec, region: string): AsyncGenerator<Regional, never> {
  const api = regionApi(target, region, namespaceOf(spec));
  const looks = watchRegion(api, spec.ID, POLL_MS);
  for (;;) {
    const { deployments, readState } = (await looks.next()).value;
    yield { target, region, deployments, ...(await readState()) };
  }
}

/** `index` is that of the registration. */
async function inspectVersion(regional: Regional, index: number): Promise<Finding | undefined> {
  if (regional.job.JobModifyIndex <= index) return await inspect(regional);
  return rollback(regional) ?? { text: "another write has changed or stopped the job", isFinal: true };
}

async function inAllRegions(target: JobTarget, spec: JobSpec, home: string): Promise<Obstacle[]> {
  const named = spec.Multiregion?.Regions?.map(({ Name }) => Name) ?? [];
  // Query the region that received the registration: the other regions may not know of it yet.
  const options = { id: spec.ID, namespace: namespaceOf(spec), timeoutMs: ALL_REGIONS_TIMEOUT_MS };
  const view = await readRegion(target, home, "GET /v1/job/{id}/regions", options);
  const withoutLease = isSingleton(spec) ? leaseObstacle(view) : undefined;
  if (withoutLease !== undefined) return [{ region: home, text: withoutLease }];
  const active = view.Singleton ? [view.Singleton.Holder] : named;
  const rows = (view.Regions ?? []).filter(({ Region }) => active.includes(Region));
  return (await Promise.all(rows.map((row) => inRegion(row.Region, () => inspectRow(target, spec, row))))).flat();
}

async function inRegion(region: string, find: () => Promise<Finding | undefined>): Promise<Obstacle[]> {
  const finding = await find().catch(({ message }: Error) => ({ text: message }));
  return finding === undefined ? [] : [{ ...finding, region }];
}

async function inspectRow(target: JobTarget, spec: JobSpec, row: JobRegion): Promise<Finding | undefined> {
  if (row.Contact !== "reachable") return { text: `the region is ${row.Contact}: ${row.ContactDescription}` };
  const undelivered = row.Undelivered?.find(({ Kind }) => Kind === "registration");
  if (undelivered?.Status === "refused")
    return { text: `the region rejects the job: ${undelivered.Reason}`, isFinal: true };
  if (undelivered !== undefined) return { text: "the region has not received the job" };
  const { value: regional } = await watchJob(target, spec, row.Region).next();
  if (row.Differences?.length) return rollback(regional) ?? { text: row.Differences.join(", ") };
  // A drain or a failover changes how many instances of a service the region runs.
  return await inspect(regional, regional.job.Type === "service" ? row.Wanted : undefined);
}

/** Reports the previous version's failed deployment, if any, as the sign of a rollback by `auto_revert`. */
function rollback(regional: Regional): Finding | undefined {
  const deployment = deploymentOf(regional, regional.job.Version - 1);
  return deployment?.Status === "failed" ? { text: describe(deployment), isFinal: true } : undefined;
}

async function inspect(regional: Regional, count?: number): Promise<Finding | undefined> {
  const { target, job, allocations } = regional;
  if (!runsAllocations(job)) return undefined;
  const isBatch = job.Type.endsWith("batch");
  // The servers go on listing the allocations of a node that is down.
  const isOnLiveNode = ({ NodeName }: AllocListStub): boolean =>
    (agentOf(target, NodeName)?.state ?? "running") === "running";
  const isUp = (it: AllocListStub): boolean =>
    !isBatch && it.ClientStatus === "running" && !isRestarting(it) && isOnLiveNode(it);
  const ofVersion = allocations.filter((it) => it.JobVersion === job.Version && it.CreateIndex >= job.CreateIndex);
  const { current, up, pending, failed } = tally(job, ofVersion, isUp);
  const deployment = deploymentOf(regional, job.Version);
  const output = await errorOutput(regional, [...failed, ...pending]);
  const found = whyNotRunning(regional);
  const isUnplaced = found.some(({ kind }) => kind === "unplaced");
  const reasons = found.length > 0 ? found.map(({ text }) => text) : new Set(pending.flatMap(lastEvents));
  const unfinished = deployment && !["successful", "cancelled"].includes(deployment.Status) ? deployment : undefined;
  const hasFailed = unfinished?.Status === "failed";
  const unready = isBatch ? undefined : await unreadyService(regional, up);
  const details = [...reasons, ...output, ...(unready ?? [])];

  const wanted = count ?? wantedCount(job, current);
  if (up.length < wanted || (isUnplaced && job.Type.startsWith("sys"))) {
    const counted = `${up.length} of ${wanted} allocations are ${isBatch ? "complete" : "running"}`;
    const text = unfinished ? `${counted}; ${describe(unfinished)}` : counted;
    return { text, reasons: details, isFinal: isStuck(pending, failed, isUnplaced) || hasFailed };
  }
  if (unfinished) return { text: describe(unfinished), reasons: details, isFinal: hasFailed };
  if (unready) return { text: "a service is not ready", reasons: details };
  const outgoing = allocations.find((it) => isActive(it) && !current.includes(it) && isOnLiveNode(it));
  return outgoing && { text: `${outgoing.Name} of version ${outgoing.JobVersion} has not stopped` };
}

/** Describes the latest event of each pending task, such as an image download. */
function lastEvents({ TaskGroup, TaskStates }: AllocListStub): string[] {
  return Object.entries(TaskStates ?? {}).flatMap(([task, { State, Events }]) => {
    const last = State === "pending" ? Events?.at(-1) : undefined;
    return last ? `task "${task}" of group "${TaskGroup}" is pending: ${last.Type}: ${last.DisplayMessage}` : [];
  });
}

function deploymentOf({ job, deployments }: Regional, version: number): Deployment | undefined {
  return deployments.find(
    ({ JobVersion, JobCreateIndex }) => JobVersion === version && JobCreateIndex === job.CreateIndex,
  );
}

function describe({ Status, StatusDescription }: Deployment): string {
  return StatusDescription.startsWith("Deployment") ? StatusDescription : `Deployment ${Status}: ${StatusDescription}`;
}

/** Why a lookup of passing instances would miss one of these allocations; undefined if it would find them all. */
async function unreadyService(regional: Regional, running: readonly AllocListStub[]): Promise<string[] | undefined> {
  const { target, region, job } = regional;
  const { Namespace: namespace } = job;
  const registrations = await readRegion(target, region, "GET /v1/job/{id}/services", { id: job.ID, namespace });
  const missing = unregistered(job, running, registrations);
  if (missing !== undefined) return [missing];
  const exempt = (job.TaskGroups ?? []).filter(ignoresACheck).map(({ Name }) => Name);
  const checked = running.filter(({ TaskGroup }) => !exempt.includes(TaskGroup));
  const expected = registrations.filter(({ AllocID }) => checked.some(({ ID }) => ID === AllocID));
  for (const id of new Set(expected.map(({ ServiceName }) => ServiceName))) {
    const query = { passing: true };
    const passing = await readRegion(target, region, "GET /v1/service/{id}", { id, namespace, query });
    const failing = expected.find((it) => it.ServiceName === id && !passing.some(({ ID }) => ID === it.ID));
    if (failing === undefined) continue;
    const options = { id: failing.AllocID, namespace };
    const checks = await readRegion(target, region, "GET /v1/client/allocation/{id}/checks", options).catch(() => null);
    const check = Object.values(checks ?? {}).find(({ Service, Status }) => Service === id && Status === "failure");
    const output = check?.Output.replaceAll(/\s+/g, " ").trim();
    return [`service "${id}" does not pass its checks${output ? `: ${output}` : ""}`];
  }
  return undefined;
}

/** A check with `on_update = "ignore"` may fail forever in a healthy job, so its service may never pass. */
function ignoresACheck(group: TaskGroup): boolean {
  const services = [group, ...(group.Tasks ?? [])].flatMap(({ Services }) => Services ?? []);
  return services.some(({ Checks }) => Checks?.some(({ OnUpdate }) => OnUpdate === "ignore"));
}
