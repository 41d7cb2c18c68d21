// Finds what still keeps a submitted job from being healthy. That asks more than a successful deploy does: the tasks run
// now, on nodes that run, a lookup finds their services, and the tasks of older versions have ended.
import { setTimeout as sleep } from "node:timers/promises";
import {
  type AllocListStub,
  type ApiClient,
  Client,
  type Deployment,
  diagnose,
  follow,
  isActive,
  type Job,
  type Look,
  type RegionProgress,
  runsAllocations,
  type TaskGroup,
} from "@steppe/api-client";
import { isRestarting, isStuck, leaseObstacle, tally, unregistered, wantedCount } from "./regional-job.ts";
import { runningServers } from "./servers.ts";
import { isSingleton, type JobSpec, namespaceOf } from "./spec.ts";
import type { Registration } from "./submit.ts";
import { agentOf, type JobTarget } from "./target.ts";

const TIMEOUT_MS = 3_000;
/**
 * Longer than a server waits for another region that has just become unreachable, so that the server's response, which
 * names that region, arrives in time.
 */
const ALL_REGIONS_TIMEOUT_MS = 15_000;
/** The longest time between two looks. No blocking query sees a node's process end, or a check begin to pass. */
const POLL_MS = 200;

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
  { region: home, index }: Registration,
): AsyncGenerator<Obstacle[], never> {
  const globalFrom = spec.Multiregion?.Regions?.length ? home : undefined;
  const settings = { token: target.token, namespace: namespaceOf(spec), retryForMs: 0, env: {} };
  for (; ; await sleep(POLL_MS)) {
    try {
      const address = runningServers(target, home).map(({ directHttp }) => directHttp);
      if (address.length === 0) throw new Error(`no server in ${home} is running`);
      const api = new Client({ ...settings, address, timeoutMs: globalFrom ? ALL_REGIONS_TIMEOUT_MS : TIMEOUT_MS });
      for await (const look of follow(
        api,
        { id: spec.ID, jobModifyIndex: index, globalFrom },
        { recheckMs: POLL_MS },
      )) {
        const ofAll = look.outcome === "superseded" ? OVERTAKEN : leaseFinding(spec, look);
        const inRegions = (ofAll ? [] : look.awaited).map(async (it) => {
          const finding = await inspect(target, api.with({ region: it.region }), look, it).catch(asFinding);
          return finding ? [{ ...finding, region: it.region }] : [];
        });
        yield ofAll ? [{ ...ofAll, region: home }] : (await Promise.all(inRegions)).flat();
      }
    } catch (error) {
      yield [{ region: home, ...asFinding(error as Error) }];
    }
  }
}

const OVERTAKEN: Finding = { text: "another write has changed or stopped the job", isFinal: true };
const asFinding = ({ message }: Error): Finding => ({ text: message });

function leaseFinding(spec: JobSpec, { status }: Look): Finding | undefined {
  const text = status && isSingleton(spec) ? leaseObstacle(status) : undefined;
  return text === undefined ? undefined : { text };
}

async function inspect(
  target: JobTarget,
  api: ApiClient,
  { status, stateIn }: Look,
  { region, state, detail }: RegionProgress,
): Promise<Finding | undefined> {
  if (state === "refused") return { text: `the region rejects the job: ${detail}`, isFinal: true };
  if (state === "undelivered") return { text: "the region has not received the job" };
  if (state === "stopped" || state === "reverted") return OVERTAKEN;
  const regional = await stateIn(region, true);
  if (regional === undefined) return { text: `the region is ${state}${detail && `: ${detail}`}` };
  const { job, allocations, deployment } = regional;
  const explained = async (text: string, isFinal: boolean, more: readonly string[] = []): Promise<Finding> => {
    const found = (await diagnose(api, regional, deployment?.JobVersion)).map((it) => it.text);
    return { text, isFinal, reasons: found.length > 0 ? found : more };
  };
  const unfinished = deployment && !["successful", "cancelled"].includes(deployment.Status) ? deployment : undefined;
  const hasFailed = unfinished?.Status === "failed";
  if (hasFailed && unfinished.JobVersion !== job.Version) return await explained(describe(unfinished), true);
  if (!runsAllocations(job)) return undefined;
  const isBatch = job.Type.endsWith("batch");
  // The servers go on listing the allocations of a node that is down.
  const isOnLiveNode = ({ NodeName }: AllocListStub): boolean =>
    (agentOf(target, NodeName)?.state ?? "running") === "running";
  const isUp = (it: AllocListStub): boolean =>
    !isBatch && it.ClientStatus === "running" && !isRestarting(it) && isOnLiveNode(it);
  const ofVersion = allocations.filter((it) => it.JobVersion === job.Version && it.CreateIndex >= job.CreateIndex);
  const { current, up, pending, failed } = tally(job, ofVersion, isUp);
  // A drain or a failover changes how many instances of a service the region runs.
  const row = job.Type === "service" ? status?.Regions?.find(({ Region }) => Region === region) : undefined;
  const wanted = row?.Wanted ?? wantedCount(job, current);
  const isUnplaced = state === "unplaced";
  if (up.length < wanted || (isUnplaced && job.Type.startsWith("sys"))) {
    const counted = `${up.length} of ${wanted} allocations are ${isBatch ? "complete" : "running"}`;
    const text = unfinished ? `${counted}; ${describe(unfinished)}` : counted;
    return await explained(text, isStuck(pending, failed, isUnplaced) || hasFailed);
  }
  if (unfinished) return await explained(describe(unfinished), hasFailed);
  const unready = isBatch ? undefined : await unreadyService(api, job, up);
  if (unready) return await explained("a service is not ready", false, [unready]);
  const outgoing = allocations.find((it) => isActive(it) && !current.includes(it) && isOnLiveNode(it));
  return outgoing && { text: `${outgoing.Name} of version ${outgoing.JobVersion} has not stopped` };
}

function describe({ Status, StatusDescription }: Deployment): string {
  return StatusDescription.startsWith("Deployment") ? StatusDescription : `Deployment ${Status}: ${StatusDescription}`;
}

/** Why a lookup of passing instances would miss one of these allocations; undefined if it would find them all. */
async function unreadyService(
  api: ApiClient,
  job: Job,
  running: readonly AllocListStub[],
): Promise<string | undefined> {
  const registrations = await api.services.ofJob(job.ID);
  const missing = unregistered(job, running, registrations);
  if (missing !== undefined) return missing;
  const exempt = (job.TaskGroups ?? []).filter(ignoresACheck).map(({ Name }) => Name);
  const checked = running.filter(({ TaskGroup }) => !exempt.includes(TaskGroup));
  const expected = registrations.filter(({ AllocID }) => checked.some(({ ID }) => ID === AllocID));
  for (const name of new Set(expected.map(({ ServiceName }) => ServiceName))) {
    const passing = await api.services.get(name, { query: { passing: true } });
    const isMissed = expected.some((it) => it.ServiceName === name && !passing.some(({ ID }) => ID === it.ID));
    if (isMissed) return `service "${name}" does not pass its checks`;
  }
  return undefined;
}

/** A check with `on_update = "ignore"` may fail forever in a healthy job, so its service may never pass. */
function ignoresACheck(group: TaskGroup): boolean {
  const services = [group, ...(group.Tasks ?? [])].flatMap(({ Services }) => Services ?? []);
  return services.some(({ Checks }) => Checks?.some(({ OnUpdate }) => OnUpdate === "ignore"));
}
