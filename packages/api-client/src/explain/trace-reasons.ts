// Gives the steps of a trace their reasons. A span has only a code, because it is exported, and any reader of the job sees
// it. So the words come from `diagnose`, with the reader's own token.
import type { Span } from "../../gen/bodies.ts";
import type { ApiClient } from "../calls/api-client.ts";
import { briefly } from "./briefly.ts";
import { diagnoseFully, readJobState } from "./diagnose.ts";
import type { Reason } from "./reason.ts";
import type { Trace } from "./trace.ts";
import { foundNoNode, type JobState } from "./why-not-running.ts";

/** A caller can use one trace for any number of jobs. Each region of a job counts. */
const JOBS_MAX = 20;
/** The steps that can have a reason, the innermost first. */
const EXPLAINED = ["health", "completion", "task", "allocation", "evaluation", "deployment"];

export interface ExplainedTrace extends Trace {
  /** By the ID of the step that they explain. */
  readonly reasons: ReadonlyMap<string, readonly Reason[]>;
}

/** What the token may not read is left out, so this does not reject. */
export async function explainTrace(api: ApiClient, trace: Trace): Promise<ExplainedTrace> {
  const jobOf = ({ Region, Namespace, JobID }: Span): string => JSON.stringify([Region, Namespace, JobID]);
  const placed = new Set(trace.spans.filter(({ Name }) => Name === "allocation").map(jobOf));
  // The evaluation of a system job that suits no node neither fails nor waits.
  const isTroubled = (it: Span): boolean =>
    Boolean(it.Error || it.Waiting) || (it.Name === "evaluation" && !placed.has(jobOf(it)));
  const troubled = EXPLAINED.flatMap((name) => trace.spans.filter((it) => it.Name === name && isTroubled(it)));
  const jobs = [...new Map(troubled.map((it) => [jobOf(it), it]))].slice(0, JOBS_MAX);
  const reasons = new Map<string, Reason[]>();
  const explained = jobs.map(async ([job, { Region: region, Namespace: namespace, JobID }]) => {
    const spans = troubled.filter((it) => jobOf(it) === job);
    return await explainJob(api.with({ region, namespace }), JobID, spans);
  });
  for (const [{ ID }, reason] of (await Promise.all(explained)).flat())
    reasons.set(ID, [...(reasons.get(ID) ?? []), reason]);
  return { ...trace, reasons };
}

async function explainJob(api: ApiClient, id: string, spans: readonly Span[]): Promise<[Span, Reason][]> {
  const [state, deployments = []] = await Promise.all([
    briefly(api, (it) => readJobState(it, id)),
    briefly(api, (it) => it.call("GET /v1/job/{id}/deployments", { id })),
  ]);
  if (state === undefined) return [];
  const versions = new Map([...deployments, ...state.allocations].map((it) => [it.ID, it.JobVersion]));
  const versionOf = ({ DeploymentID, AllocID }: Span): number =>
    versions.get(DeploymentID || AllocID) ?? state.job.Version;
  const explained = [...new Set(spans.map(versionOf))].map(async (version) => {
    const steps = spans.filter((it) => versionOf(it) === version);
    return (await diagnoseFully(api, state, version)).flatMap((reason): [Span, Reason][] => {
      const step = steps.find((it) => isAbout(reason, it, state));
      return step === undefined ? [] : [[step, reason]];
    });
  });
  return (await Promise.all(explained)).flat();
}

/** The deployment takes the reasons that have no step of their own. */
function isAbout({ kind, allocation, task, metric }: Reason, span: Span, { job, evaluations }: JobState): boolean {
  const { Name, Detail, AllocID, EvalID, Waiting } = span;
  if (Name === "deployment") return true;
  if (Name === "evaluation") {
    if (kind !== "unplaced") return kind === "unscheduled" && Waiting === "a worker";
    return metric ? Waiting === "a node that fits" : evaluations.some((it) => it.ID === EvalID && foundNoNode(job, it));
  }
  return AllocID === allocation?.ID && (Name !== "task" || Detail === task);
}
