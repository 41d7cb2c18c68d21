import { failoverPolicyOf, recordOf, SteppeError } from "@steppe/model";
import type { JobScaleRequest, JobScaleStatus, TaskGroupScaleStatus } from "@steppe/proto";
import { foundAt, namespaceOf, refuseIfRejecting } from "@steppe/server";
import { type JobView, jobKey, type StateView, wantedCount } from "@steppe/state";
import { may } from "../access/rules.ts";
import { REGISTER_REPLY } from "../http/job-replies.ts";
import { one } from "../http/replies.ts";
import { needing } from "../http/shape.ts";
import type { Methods } from "../method.ts";
import { BY_JOB } from "./job-registration.ts";

const COUNT_MAX = 2 ** 31 - 1;

export const jobScaling = {
  scaleStatus: {
    kind: "read",
    summary: "Read the counts and scaling events of a job's groups",
    access: may("read-job", "read-job-scaling"),
    merged: false,
    fromReplica: true,
    http: { route: "GET /v1/job/{id}/scale", id: "JobID", reply: one("JobScaleStatus", "job not found") },
    handle: ({ JobID }, call) =>
      call.read({ kind: "job-scale", id: jobKey(call.namespace, JobID) }, (view) => {
        const job = view.jobs.get(call.namespace, JobID);
        const index = job && Math.max(job.job.ModifyIndex, job.summary.ModifyIndex, job.scalingIndex);
        return foundAt(view, "jobs", index, { JobScaleStatus: job && statusOf(view, job) });
      }),
  },

  scale: {
    kind: "write",
    summary: "Set a group's count, or record a scaling event",
    access: may("scale-job", "submit-job"),
    queueable: BY_JOB,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/job/{id}/scale",
      id: "JobID",
      missingId: "Job ID must be specified",
      body: needing("JobScaleRequest", "Target"),
      reply: REGISTER_REPLY,
    },
    handle(request, call) {
      refuseIfRejecting(call.view, call);
      const { JobID, Count, Message, Error: isError, Meta } = request;
      const Group = checkedGroup(request);
      const JobModifyIndex = request.JobModifyIndex || undefined;
      const event = { Message, Error: isError, Meta };
      return call.write("ScaleJob", { Namespace: call.namespace, JobID, Group, Count, JobModifyIndex, ...event });
    },
  },
} satisfies Partial<Methods<"jobs">>;

/** The group that is to be scaled. Throws `invalid` where the request contradicts itself. */
function checkedGroup({ Write, JobID, Target, Count, Error: isError }: JobScaleRequest): string {
  const { Namespace = "", Job = "", Group = "" } = Target;
  const refuse = (message: string): never => {
    throw new SteppeError("invalid", message);
  };
  if (Namespace !== "" && Namespace !== namespaceOf(Write)) refuse("namespace in payload did not match header");
  if (Job !== "" && Job !== JobID) refuse("job ID in payload did not match URL");
  if (Group === "") refuse("missing task group name for scaling action");
  if (Count !== undefined && Count < 0) refuse("scaling action count can't be negative");
  if (Count !== undefined && isError) refuse("scaling action should not contain count if error is true");
  if (Count !== undefined && Count > COUNT_MAX) {
    refuse(`new scaling count is too large for TaskGroup.Count (int): ${Count}`);
  }
  return Group;
}

function statusOf(view: StateView, { key, job, scalingEvents, allocations }: JobView): JobScaleStatus {
  const groups = new Map<string, TaskGroupScaleStatus>();
  for (const { Name, Count = 1 } of job.TaskGroups) {
    const Events = [...(scalingEvents.get(Name) ?? [])];
    groups.set(Name, { Desired: Count, Placed: 0, Running: 0, Healthy: 0, Unhealthy: 0, Events });
  }
  for (const allocation of allocations) {
    const group = groups.get(allocation.TaskGroup);
    const { DeploymentStatus: health } = allocation;
    if (group === undefined || allocation.terminal || health?.Canary === true) continue;
    group.Placed += 1;
    if (allocation.ClientStatus === "running") group.Running += 1;
    if (health?.Healthy === true) group.Healthy += 1;
    if (health?.Healthy === false) group.Unhealthy += 1;
  }
  const mayHaveExtras = failoverPolicyOf(job) !== undefined || view.failovers.has(key);
  for (const group of mayHaveExtras && !job.Stop ? job.TaskGroups : []) {
    const status = groups.get(group.Name);
    if (status !== undefined) groups.set(group.Name, inOwnCounts(status, wantedCount(view, job, group)));
  }
  return {
    JobID: job.ID,
    Namespace: job.Namespace,
    JobCreateIndex: job.CreateIndex,
    JobModifyIndex: job.ModifyIndex,
    JobStopped: job.Stop,
    TaskGroups: recordOf(groups),
  };
}

/**
 * An autoscaler reads `Running` as the current count, and `scale` sets the region's own count. So this excludes
 * allocations that run here for other regions, and includes allocations that a drain has moved to other regions.
 */
function inOwnCounts(status: TaskGroupScaleStatus, wanted: number): TaskGroupScaleStatus {
  const { Desired, Placed, Running, Healthy, Unhealthy } = status;
  const own = (count: number) => Math.min(count + Math.max(Desired - wanted, 0), Desired);
  const counts = { Placed: own(Placed), Running: own(Running), Healthy: own(Healthy) };
  return { ...status, ...counts, Unhealthy: Math.min(Unhealthy, counts.Placed - counts.Healthy) };
}
