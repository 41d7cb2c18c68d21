// Waits until a system has done all that it will do without another call.
import { isDeepStrictEqual } from "node:util";
import { eventually } from "@steppe/runtime/internal";
import type { Json } from "../../support/api.ts";
import type { Session } from "../session.ts";
import { jobPath } from "./jobs.ts";

/** The lists of one namespace. */
export interface Lists {
  readonly evaluations: readonly Json[];
  readonly allocations: readonly Json[];
  readonly deployments: readonly Json[];
  readonly jobs: readonly Json[];
}

/** The delays of a sequence's jobs are either seconds or hours. */
const SOON_MS = 60_000;

/** The lists are not read at one index, so they count only if a second reading finds them unchanged. */
export function atRest(session: Session, before: Lists): Promise<Lists> {
  const list = (name: keyof Lists): Promise<Json[]> => session.api("GET", `/v1/${name}`);
  const read = async (): Promise<Lists> => {
    const evaluations = await session.until("/v1/evaluations", (all) => !all.some(isDue));
    const allocations = await session.until("/v1/allocations", (all) => !all.some(isMoving));
    return { evaluations, allocations, deployments: await list("deployments"), jobs: await list("jobs") };
  };
  return eventually("the jobs are at rest", async () => {
    const lists = await read();
    // An unchanged deployment is still at rest, even if the evaluations that showed it have been collected.
    const isNews = (it: Json) => !before.deployments.some((old) => isDeepStrictEqual(old, it));
    for (const deployment of lists.deployments.filter((it) => it.Status === "running" && isNews(it))) {
      const job = await session.api("GET", jobPath(deployment.JobID));
      // Not all allocations of its version: Nomad can put a replacement into the deployment of an older one.
      const allocations = await session.api("GET", `/v1/deployment/allocations/${deployment.ID}`);
      const awaited = nextStep(deployment, { ...lists, allocations }, job);
      if (awaited) throw new Error(`the deployment of version ${deployment.JobVersion} waits for ${awaited}`);
    }
    if (!isDeepStrictEqual(lists, await read())) throw new Error("the lists still change");
    return lists;
  });
}

function isDue({ Status, WaitUntil }: Json): boolean {
  return Status === "pending" && !(Date.parse(WaitUntil) > Date.now() + SOON_MS);
}

function isMoving({ ClientStatus, DesiredStatus, TaskStates }: Json): boolean {
  if (ClientStatus !== "running") return ClientStatus === "pending";
  return DesiredStatus !== "run" || TaskStates.runs === undefined;
}

/** What the nodes or the deployment watcher have yet to do for a running deployment. */
function nextStep(deployment: Json, { allocations, evaluations }: Lists, job: Json): string | undefined {
  const { JobID, TaskGroups } = deployment;
  const members = allocations.filter((it) => it.DesiredStatus === "run" && TaskGroups[it.TaskGroup]);
  const seen = evaluations
    .filter((it) => it.JobID === JobID && it.Status === "complete")
    .reduce((index, it) => Math.max(index, it.SnapshotIndex ?? 0, it.CreateIndex), 0);
  const groups = Object.values<Json>(TaskGroups);
  const lacksOnlyHealth =
    groups.every((it) => it.PlacedAllocs >= it.DesiredTotal) && groups.some((it) => it.HealthyAllocs < it.DesiredTotal);
  for (const { TaskGroup, ClientStatus, DeploymentStatus, DesiredTransition } of members) {
    const isManual = job.TaskGroups.find(({ Name }: Json) => Name === TaskGroup).Update.HealthCheck === "manual";
    const { Healthy = null, ModifyIndex } = DeploymentStatus ?? {};
    if (Healthy === null && ClientStatus === "running" && !isManual) return "a health report";
    if (Healthy === true && ModifyIndex > seen && !lacksOnlyHealth) return "an evaluation";
    if (ClientStatus === "failed" && !(Healthy === false && DesiredTransition.Reschedule))
      return "the decision on an unhealthy allocation";
  }
  const canarying = groups.filter((it) => it.DesiredCanaries > 0 && !it.Promoted);
  const isReady = (it: Json) => it.AutoPromote && it.HealthyAllocs >= it.DesiredCanaries;
  return canarying.length > 0 && canarying.every(isReady) ? "its promotion" : undefined;
}
