import { type FilterSubject, fromJson, orderBy, SteppeError, toJson } from "@steppe/model";
import type {
  Job,
  JobAction,
  JobListResponse,
  JobListStub,
  JobStatusesAlloc,
  JobStatusesJob,
  JobStatusesRequest,
  JobStatusesResponse,
} from "@steppe/proto";
import { foundAt, foundIn, inNamespace } from "@steppe/server";
import { type JobView, jobKey, type StateView } from "@steppe/state";
import { may } from "../access/rules.ts";
import type { ListCall } from "../calls.ts";
import type { Binding, Param } from "../http/binding.ts";
import type { Fields } from "../http/body.ts";
import type { HttpRequest } from "../http/exchange.ts";
import { jobPayload } from "../http/job-payload.ts";
import { boolParam, parseBool } from "../http/params.ts";
import { ifFound, one, returning, rows } from "../http/replies.ts";
import { type ObjectShape, orNull } from "../http/shape.ts";
import { requiredBody } from "../http/target.ts";
import { statusOf } from "../jobs/job-status.ts";
import { JOBS, jobOf, jobsByChange } from "../lists/orders.ts";
import type { Paging } from "../lists/paging.ts";
import { AllocationRow, JobRow, shownEvaluation, shownSummary } from "../lists/stubs.ts";
import type { Methods } from "../method.ts";
import { ALLOCATION_ROWS } from "./allocations.ts";
import { evaluationsOf } from "./evaluations.ts";

export const JOB_PAGING: Paging<JobListStub> = {
  filter: (view) => jobFilter(view, "JobListStub", (it) => new JobRow(it, false)),
  order: orderBy("Namespace", "ID"),
};

const All: Param<boolean> = [
  "all",
  ({ all = "" }) => parseBool(all) ?? false,
  "Include results from earlier jobs with the same ID.",
];
/** The memory that an allocation takes in its job's status, with its JSON. */
const STATUS_ALLOCATION_BYTES = 500;

const ALLOCATION_STATUS: ObjectShape = {
  name: "JobStatusesAlloc",
  of: "JobStatusesAlloc",
  without: ["Canary", "Healthy"],
  fields: {
    DeploymentStatus: [
      { of: "JobStatusesAlloc", only: ["Canary", "Healthy"] },
      "The allocation's part in its deployment.",
    ],
  },
};

const STATUS: ObjectShape = {
  name: "JobStatusesJob",
  of: "JobStatusesJob",
  without: ["HasChildren"],
  fields: { Allocs: [orNull({ list: ALLOCATION_STATUS })] },
};

export const jobReads = {
  get: {
    kind: "read",
    summary: "Read a job",
    access: may("read-job"),
    merged: false,
    fromReplica: true,
    http: { route: "GET /v1/job/{id}", id: "JobID", reply: one("Job", "job not found", "Job", jobPayload) },
    handle: ({ JobID }, call) =>
      call.read({ kind: "job", id: jobKey(call.namespace, JobID) }, (view) => {
        const job = view.jobs.get(call.namespace, JobID)?.job;
        return foundAt(view, "jobs", job?.ModifyIndex, { Job: job });
      }),
  },

  list: {
    kind: "list",
    summary: "List jobs",
    access: may("list-jobs"),
    rows: "Jobs",
    paging: JOB_PAGING,
    merged: true,
    fromReplica: true,
    http: {
      route: "GET /v1/jobs",
      params: { Meta: ["meta", boolParam, "Include each job's metadata."] },
      reply: rows("Jobs", "JobListStub"),
    },
    handle: ({ Meta }, call) => listJobs(call, Meta),
  },

  statuses: {
    kind: "list",
    summary: "List jobs with their allocation and deployment status; POST selects the jobs named in the body",
    access: may("read-job"),
    rows: "Jobs",
    paging: {
      filter: (view) => jobFilter(view, "JobStatusesJob", (it) => statusOf(view, it).status),
      order: orderBy("ModifyIndex", "Namespace", "ID"),
      newestFirst: true,
    },
    merged: true,
    fromReplica: true,
    http: [statusesBinding("GET", async () => ({})), statusesBinding("POST", requiredBody)],
    handle({ Jobs, IncludeChildren }, call) {
      const wanted = inNamespace(call.query, call, "read-job");
      const named = new Set(Jobs.map(({ Namespace, ID }) => jobKey(Namespace || "default", ID)));
      const where = ({ job }: JobView) =>
        named.size > 0
          ? call.allows("namespace", job.Namespace, "read-job")
          : wanted(job.Namespace) && (IncludeChildren || job.ParentID === "");
      return call.list({ kind: "job-statuses", id: "" }, (view, page) => {
        const row = (it: JobView) => {
          const count = it.allocations.size;
          if (count > 100) call.heap?.check("list", count * STATUS_ALLOCATION_BYTES);
          return statusOf(view, it);
        };
        const jobs =
          named.size > 0
            ? [...named].flatMap((key) => view.jobs.byKey.get(key) ?? [])
            : view.jobs.indexed(jobsByChange);
        const { items, next } = page(jobs, { where, seen: jobOf, row });
        // The index covers only the jobs on the page, so other changes do not end a blocking query. `left` accounts for
        // jobs that dropped off the page, by deletion or by no longer matching the filter.
        const left = call.query.Filter === "" ? view.indexes.deletedAt("jobs") : view.indexes.changedAt("jobs");
        const index = items.reduce((latest, { index }) => Math.max(latest, index), left);
        return { changedAt: index, index, value: { items: items.map(({ status }) => status), next } };
      });
    },
  },

  summary: {
    kind: "read",
    summary: "Count a job's allocations by status",
    access: may("read-job"),
    merged: false,
    fromReplica: true,
    http: { route: "GET /v1/job/{id}/summary", id: "JobID", reply: one("Summary", "job not found", "JobSummary") },
    handle: ({ JobID }, call) =>
      call.read({ kind: "job-summary", id: jobKey(call.namespace, JobID) }, (view) => {
        const summary = view.jobs.get(call.namespace, JobID)?.summary;
        return foundAt(view, "summaries", summary?.ModifyIndex, { Summary: summary && shownSummary(summary) });
      }),
  },

  allocations: {
    kind: "list",
    summary: "List a job's allocations",
    access: may("read-job"),
    rows: "Allocations",
    paging: false,
    merged: true,
    fromReplica: true,
    http: { route: "GET /v1/job/{id}/allocations", id: "JobID", params: { All }, reply: ALLOCATION_ROWS },
    handle({ JobID }, call) {
      if (JobID === "") throw new SteppeError("refused", "missing job ID");
      return call.list({ kind: "job-allocations", id: jobKey(call.namespace, JobID) }, (view, page) => {
        const job = view.jobs.get(call.namespace, JobID);
        const found = page(job?.allocations ?? [], { row: (it) => new AllocationRow(view, it) });
        return foundAt(view, "jobs", job?.allocationsIndex, found);
      });
    },
  },

  evaluations: {
    kind: "list",
    summary: "List a job's evaluations",
    access: may("read-job"),
    rows: "Evaluations",
    paging: false,
    merged: true,
    fromReplica: true,
    http: { route: "GET /v1/job/{id}/evaluations", id: "JobID", reply: rows("Evaluations", "Evaluation") },
    handle: ({ JobID }, call) =>
      call.list({ kind: "job-evaluations", id: jobKey(call.namespace, JobID) }, (view, page) => {
        const ofJob = view.evaluations.ofJob(call.namespace, JobID);
        const all = evaluationsOf(view, call.namespace, JobID);
        return foundAt(view, "evaluations", ofJob?.index, page(all, { row: shownEvaluation }));
      }),
  },

  deployments: {
    kind: "list",
    summary: "List a job's deployments",
    access: may("read-job"),
    rows: "Deployments",
    paging: false,
    merged: true,
    fromReplica: true,
    http: {
      route: "GET /v1/job/{id}/deployments",
      id: "JobID",
      params: { All },
      reply: rows("Deployments", "Deployment"),
    },
    handle: ({ JobID }, call) =>
      call.list({ kind: "job-deployments", id: jobKey(call.namespace, JobID) }, (view, page) => {
        const ofJob = view.deployments.ofJob(call.namespace, JobID);
        const newestFirst = [...(ofJob?.entries ?? [])].reverse();
        return foundAt(view, "deployments", ofJob?.index, page(newestFirst, { row: (it) => it.deployment }));
      }),
  },

  latestDeployment: {
    kind: "read",
    summary: "Read a job's latest deployment; null if it has none",
    access: may("read-job"),
    merged: false,
    fromReplica: true,
    http: {
      route: "GET /v1/job/{id}/deployment",
      id: "JobID",
      reply: returning(orNull("Deployment"), ({ Deployment }) =>
        Deployment ? toJson("Deployment", Deployment) : "null",
      ),
    },
    handle: ({ JobID }, call) =>
      call.read({ kind: "job-deployments", id: jobKey(call.namespace, JobID) }, (view) => {
        const Deployment = view.deployments.latest(call.namespace, JobID)?.deployment;
        return foundAt(view, "deployments", view.deployments.ofJob(call.namespace, JobID)?.index, { Deployment });
      }),
  },

  actions: {
    kind: "read",
    summary: "List a job's actions",
    access: may("read-job"),
    merged: false,
    fromReplica: true,
    http: {
      route: "GET /v1/job/{id}/actions",
      id: "JobID",
      reply: ifFound(rows("Actions", "JobAction"), (id) => `Unknown job ${JSON.stringify(id)}`),
    },
    handle: ({ JobID }, call) =>
      call.read({ kind: "job", id: jobKey(call.namespace, JobID) }, (view) => {
        const job = view.jobs.get(call.namespace, JobID)?.job;
        return foundAt(view, "jobs", job?.ModifyIndex, {
          Found: job !== undefined,
          Actions: job ? actionsOf(job) : [],
        });
      }),
  },
} satisfies Partial<Methods<"jobs">>;

/** The shared handler of job lists. The calling method must declare `paging: JOB_PAGING`. */
export function listJobs(
  call: ListCall<JobListResponse>,
  withMeta: boolean,
  isWanted: (job: Job) => boolean = () => true,
): Promise<JobListResponse> {
  const isListed = inNamespace(call.query, call, "list-jobs");
  const where = ({ job }: JobView) => isListed(job.Namespace) && isWanted(job);
  const row = (job: JobView) => new JobRow(job, withMeta);
  const tables = ["jobs", "summaries"] as const;
  return call.list(
    { kind: "table", id: "summaries" },
    (view, page) =>
      foundIn(
        view,
        tables,
        page(JOBS.withPrefix(view, call.namespace, call.query.Prefix), { where, seen: jobOf, row }),
      ),
    tables,
  );
}

function jobFilter(view: StateView, message: string, rowOf: (job: JobView) => object): FilterSubject<Job> {
  const of = ({ Namespace, ID }: Job) => rowOf(view.jobs.get(Namespace, ID) as JobView);
  return { message: "Job", row: { message, of } };
}

function actionsOf(job: Job): JobAction[] {
  return job.TaskGroups.flatMap((group) =>
    group.Tasks.flatMap((task) =>
      task.Actions.map((action) => ({ ...action, TaskName: task.Name, TaskGroupName: group.Name })),
    ),
  );
}

function statusesBinding(
  method: string,
  readBody: (http: HttpRequest) => Promise<Fields>,
): Binding<JobStatusesRequest, JobStatusesResponse> {
  return {
    route: `${method} /v1/jobs/statuses`,
    ...(method === "POST" && {
      name: "jobs.statusesOf",
      summary: "List the statuses of the given jobs",
      body: "JobStatusesRequest",
    }),
    otherParams: { include_children: ["bool", "Include child jobs."] },
    async request(http) {
      const { Jobs, IncludeChildren } = fromJson<JobStatusesRequest>("JobStatusesRequest", await readBody(http));
      return { Jobs, IncludeChildren: boolParam(http.params, "include_children") || IncludeChildren };
    },
    reply: rows("Jobs", STATUS, (job) => JSON.stringify(statusJson(job))),
  };
}

/** A periodic or parameterized job always has a `ChildStatuses` array, even if empty, and has no allocations. */
function statusJson({ HasChildren, ChildStatuses, Allocs, LatestDeployment, ...job }: JobStatusesJob): object {
  return {
    ...job,
    Allocs: Allocs.length === 0 ? null : Allocs.map(allocJson),
    ChildStatuses: HasChildren ? ChildStatuses : null,
    LatestDeployment: LatestDeployment ?? null,
  };
}

function allocJson({ Canary, Healthy, ...allocation }: JobStatusesAlloc): object {
  return { ...allocation, DeploymentStatus: { Canary, Healthy: Healthy ?? null } };
}
