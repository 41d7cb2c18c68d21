import { type Service, SteppeError } from "@steppe/model";
import { type Job, type JobAction, type JobsDefinition, QueryOptions } from "@steppe/proto";
import { foundAt, inNamespace, namespaceOf, type Reader } from "@steppe/server";
import { type JobView, jobKey } from "@steppe/state";
import { statusOf } from "../jobs/job-status.ts";
import { FoundOnce } from "../lists/found-once.ts";
import { JobsInOrder } from "../lists/jobs-in-order.ts";
import { JOB_STATUSES, JOBS } from "../lists/listings.ts";
import { createPager } from "../lists/paging.ts";
import { AllocationRow, JobRow, shownEvaluation, shownSummary } from "../lists/stubs.ts";
import { changeOfDeployments } from "./deployments.ts";

type Methods =
  | "get"
  | "list"
  | "statuses"
  | "summary"
  | "allocations"
  | "evaluations"
  | "deployments"
  | "latestDeployment"
  | "actions";

/** What there is to know of this region's jobs. */
export function createJobReads(reader: Reader): Pick<Service<JobsDefinition>, Methods> {
  const inOrder = new JobsInOrder();
  const [lists, statuses] = [new FoundOnce(), new FoundOnce()];
  const [allocations, evaluations] = [new FoundOnce(), new FoundOnce()];
  const ofJob = (request: { Query: QueryOptions | undefined; JobID: string }) =>
    jobKey(namespaceOf(request.Query), request.JobID);

  return {
    async list(request, call) {
      const { Query: query, Meta: wantsMeta } = request;
      const wanted = inNamespace(query, call, "list-jobs");
      const prefix = query?.Prefix ?? "";
      const isWanted = ({ job }: JobView) => wanted(job.Namespace) && job.ID.startsWith(prefix);
      const page = createPager(query, JOBS);
      const find = lists.of(request, call, (view) => {
        const index = Math.max(view.indexes.changedAt("jobs"), view.indexes.changedAt("summaries"));
        const { items, next } = page(inOrder.of(view), isWanted, "sorted");
        const rows = items.map((job) => new JobRow(job, wantsMeta));
        return { changedAt: index, index, value: { rows, next } };
      });
      const { value, meta } = await reader.read(query, call, { kind: "table", id: "summaries" }, find);
      return { Jobs: value.rows, Meta: { ...meta, NextToken: value.next } };
    },

    async statuses(request, call) {
      const { Query: given, Jobs, IncludeChildren } = request;
      const query = { ...(given ?? QueryOptions.create()), Reverse: given?.Reverse !== true };
      const wanted = inNamespace(query, call, "read-job");
      const mayKnow = inNamespace({ Namespace: "*" }, call, "read-job");
      const named = new Set(Jobs.map(({ Namespace, ID }) => jobKey(Namespace || "default", ID)));
      const isWanted = ({ job }: JobView) =>
        named.size > 0
          ? named.has(jobKey(job.Namespace, job.ID)) && mayKnow(job.Namespace)
          : wanted(job.Namespace) && isShown(job);
      const isShown = (job: Job) => IncludeChildren || job.ParentID === "";
      const page = createPager(query, JOB_STATUSES);
      const find = statuses.of(request, call, (view) => {
        const { items, next } = page(view.jobs.byKey.values(), isWanted);
        const found = items.map((job) => statusOf(view, job));
        // Of what is on the page, so that a change elsewhere wakes nobody; a job that left the page is not on it.
        const left = query.Filter === "" ? view.indexes.deletedAt("jobs") : view.indexes.changedAt("jobs");
        const index = found.reduce((latest, { index }) => Math.max(latest, index), left);
        return { changedAt: index, index, value: { jobs: found.map(({ status }) => status), next } };
      });
      const { value, meta } = await reader.read(query, call, { kind: "job-statuses", id: "" }, find);
      return { Jobs: value.jobs, Meta: { ...meta, NextToken: value.next } };
    },

    async get(request, call) {
      const key = { kind: "job", id: ofJob(request) } as const;
      const { value, meta } = await reader.read(request.Query, call, key, (view) => {
        const job = view.jobs.byKey.get(key.id)?.job;
        return foundAt(view, "jobs", job?.ModifyIndex, job);
      });
      return { Job: value, Meta: meta };
    },

    async summary(request, call) {
      const key = { kind: "job-summary", id: ofJob(request) } as const;
      const { value, meta } = await reader.read(request.Query, call, key, (view) => {
        const summary = view.jobs.byKey.get(key.id)?.summary;
        return foundAt(view, "summaries", summary?.ModifyIndex, summary && shownSummary(summary));
      });
      return { Summary: value, Meta: meta };
    },

    async allocations(request, call) {
      if (request.JobID === "") throw new SteppeError("refused", "missing job ID");
      const key = { kind: "job-allocations", id: ofJob(request) } as const;
      const find = allocations.of(request, call, (view) => {
        const job = view.jobs.byKey.get(key.id);
        const rows = [...(job?.allocations ?? [])].map((allocation) => new AllocationRow(view, allocation));
        return foundAt(view, "jobs", job?.allocationsIndex, rows);
      });
      const { value, meta } = await reader.read(request.Query, call, key, find);
      return { Allocations: value, Meta: meta };
    },

    async evaluations(request, call) {
      const key = { kind: "job-evaluations", id: ofJob(request) } as const;
      const find = evaluations.of(request, call, (view) => {
        const ofThis = view.evaluations.ofJob(namespaceOf(request.Query), request.JobID);
        const shown = [...(ofThis?.ids ?? [])].flatMap((id) => view.evaluations.get(id) ?? []).map(shownEvaluation);
        return foundAt(view, "evaluations", ofThis?.index, shown);
      });
      const { value, meta } = await reader.read(request.Query, call, key, find);
      return { Evaluations: value, Meta: meta };
    },

    async deployments(request, call) {
      const key = { kind: "job-deployments", id: ofJob(request) } as const;
      const { value, meta } = await reader.read(request.Query, call, key, (view) => {
        const ofThis = view.deployments.ofJob(namespaceOf(request.Query), request.JobID);
        return { ...changeOfDeployments(view, ofThis), value: [...(ofThis?.entries ?? [])].reverse() };
      });
      return { Deployments: value.map(({ deployment }) => deployment), Meta: meta };
    },

    async latestDeployment(request, call) {
      const key = { kind: "job-deployments", id: ofJob(request) } as const;
      const { value, meta } = await reader.read(request.Query, call, key, (view) => {
        const namespace = namespaceOf(request.Query);
        const latest = view.deployments.latest(namespace, request.JobID)?.deployment;
        return { ...changeOfDeployments(view, view.deployments.ofJob(namespace, request.JobID)), value: latest };
      });
      return { Deployment: value, Meta: meta };
    },

    async actions(request, call) {
      const key = { kind: "job", id: ofJob(request) } as const;
      const { value, meta } = await reader.read(request.Query, call, key, (view) => {
        const job = view.jobs.byKey.get(key.id)?.job;
        return foundAt(view, "jobs", job?.ModifyIndex, job && actionsOf(job));
      });
      return { Found: value !== undefined, Actions: value ?? [], Meta: meta };
    },
  };
}

function actionsOf(job: Job): JobAction[] {
  return job.TaskGroups.flatMap((group) =>
    group.Tasks.flatMap((task) =>
      task.Actions.map((action) => ({ ...action, TaskName: task.Name, TaskGroupName: group.Name })),
    ),
  );
}
