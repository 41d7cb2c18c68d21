// Runs a job plan on Steppe for each job of the Nomad cluster that is being imported, to find out whether it differs
// from the job that Steppe has, and whether it can run.
import { ignoreStatus, type Job, type JobListStub, type JobPlanResponse } from "@steppe/api-client";
import type { Api } from "../../api/connection.ts";
import { failuresByGroup } from "../../output/placement.ts";
import type { Finding, Kind } from "./kinds.ts";
import { withoutAdditions } from "./nomad-additions.ts";
import { unknownFields } from "./unknown-fields.ts";

export const jobs: Kind = {
  title: "Jobs",
  async list(source, target, namespace) {
    // Skip child jobs: dispatches and periodic launches are only runs of their parents.
    const all = (await source.call("GET /v1/jobs", { namespace })).filter(({ ParentID }) => ParentID === "");
    return all.map((stub) => ({
      name: `${stub.ID} (namespace ${stub.Namespace})`,
      compare: () =>
        compare(stub, source.with({ namespace: stub.Namespace }), target.with({ namespace: stub.Namespace })),
    }));
  },
};

async function compare({ ID: id, Stop, Status, Type }: JobListStub, source: Api, target: Api): Promise<Finding> {
  if (Stop) return { state: "skipped", notes: ["the job is stopped"] };
  if (Status === "dead" && Type.endsWith("batch"))
    return { state: "skipped", notes: ["the job has finished, and importing it would run it again"] };
  const there = await source.call("GET /v1/job/{id}", { id });
  const Submission = await source
    .call("GET /v1/job/{id}/submission", { id, query: { version: there.Version } })
    .catch(ignoreStatus(404));
  const here = await target.call("GET /v1/job/{id}", { id }).catch(ignoreStatus(404));
  // A multiregion job keeps its `Region` field, which tells Steppe's server which region's count and meta the job
  // contains.
  const Region = there.Multiregion ? there.Region : "";
  const Job = { ...withoutAdditions(there, Submission?.Source || undefined), Region, VersionTag: null };
  const dropped = unknownFields("Job", Job);
  const { plan, notes } = await planOf(Job, target);
  const body = { Job, Submission, EnforceIndex: true, JobModifyIndex: here?.JobModifyIndex ?? 0 };
  const write = () => target.call("PUT /v1/job/{id}", { id, body });
  if (Submission === undefined) notes.push("Nomad has not stored its job file");
  if (there.VersionTag != null) notes.push(`its version tag "${there.VersionTag.Name}" stays in Nomad`);
  if (here === undefined) return { state: "new", notes, dropped, write };
  if (plan.Diff == null || plan.Diff.Type === "None") return { state: "unchanged", notes, dropped };
  const groups = (plan.Diff.TaskGroups ?? []).filter(({ Type }) => Type !== "None").map(({ Name }) => `group ${Name}`);
  const parts = [...(plan.Diff.Fields ?? []), ...(plan.Diff.Objects ?? [])].filter(({ Type }) => Type !== "None");
  return {
    state: "differs",
    notes: [`in ${[...parts.map(({ Name }) => Name), ...groups].join(", ")}`, ...notes],
    dropped,
    write,
  };
}

/** Plans in the default namespace or node pool if the job's own has not been imported yet. */
async function planOf(job: Job, target: Api): Promise<{ readonly plan: JobPlanResponse; readonly notes: string[] }> {
  const [namespace, pool] = await Promise.all([
    target.call("GET /v1/namespace/{id}", { id: job.Namespace }).catch(ignoreStatus(404)),
    target.call("GET /v1/node/pool/{id}", { id: job.NodePool || "default" }).catch(ignoreStatus(404)),
  ]);
  const place = { Namespace: namespace?.Name ?? "default", NodePool: pool?.Name ?? "default" };
  // Periodic and parameterized jobs place nothing themselves, so plan one of their runs.
  const isParent = job.Periodic != null || job.ParameterizedJob != null;
  const ask = (changes: object) => {
    const Job = { ...job, ...place, ...changes };
    return target.call("PUT /v1/job/{id}/plan", { id: Job.ID, namespace: Job.Namespace, body: { Job, Diff: true } });
  };
  const plan = await ask({});
  const run = isParent
    ? await ask({ ID: `${job.ID}-run`, Periodic: null, ParameterizedJob: null }).catch(() => plan)
    : plan;
  const obstacles = pool === undefined ? [`No node is in node pool "${job.NodePool}"`] : failuresByGroup(run);
  const lacks = (plan.Warnings ?? "").split("\n").filter((line) => /Not done by|run its job file/.test(line));
  const verdict =
    obstacles.length > 0 ? "will not run here yet:" : lacks.length > 0 ? "will run here, but:" : "will run here";
  return { plan, notes: [verdict, ...obstacles, ...lacks] };
}
