import type { Evaluation } from "@steppe/proto";
import { type JobKey, jobKey } from "../changes.ts";
import { type Indexed, LazyIndexes } from "./lazy-indexes.ts";

/** Evaluations by id and by job. Objects are never changed in place. */
export class EvaluationTable {
  readonly byId: Map<string, Evaluation> = new Map();
  readonly byJob: Map<JobKey, JobEvaluations> = new Map();
  readonly #indexes = new LazyIndexes(this.byId);
  readonly indexed: Indexed<Evaluation>["indexed"] = (kind) => this.#indexes.of(kind);

  get(id: string): Evaluation | undefined {
    return this.byId.get(id);
  }

  ofJob(namespace: string, jobId: string): JobEvaluations | undefined {
    return this.byJob.get(jobKey(namespace, jobId));
  }

  /** The evaluation that a new one follows, or else the first of the deployment that it continues. */
  causeOf({ Namespace, JobID, PreviousEval, DeploymentID }: Evaluation): Evaluation | undefined {
    const previous = this.byId.get(PreviousEval);
    if (previous !== undefined || DeploymentID === "") return previous;
    const earlier = [...(this.ofJob(Namespace, JobID)?.ids ?? [])].map((id) => this.byId.get(id));
    return earlier.find((it) => it?.DeploymentID === DeploymentID);
  }

  put(evaluation: Evaluation): void {
    const key = jobKey(evaluation.Namespace, evaluation.JobID);
    let ofJob = this.byJob.get(key);
    if (ofJob === undefined) {
      ofJob = { ids: new Set(), blocked: NONE, open: 0, index: 0 };
      this.byJob.set(key, ofJob);
    }
    const before = this.byId.get(evaluation.ID);
    ofJob.open += Number(isOpen(evaluation)) - Number(before !== undefined && isOpen(before));
    ofJob.index = Math.max(ofJob.index, evaluation.ModifyIndex);
    ofJob.ids.add(evaluation.ID);
    if (evaluation.Status === "blocked") ofJob.blocked = [...without(ofJob.blocked, evaluation.ID), evaluation.ID];
    else ofJob.blocked = without(ofJob.blocked, evaluation.ID);
    this.byId.set(evaluation.ID, evaluation);
    this.#indexes.replace(before, evaluation);
  }

  remove(id: string): void {
    const evaluation = this.byId.get(id);
    if (evaluation === undefined) return;
    this.byId.delete(id);
    this.#indexes.replace(evaluation, undefined);
    const key = jobKey(evaluation.Namespace, evaluation.JobID);
    const ofJob = this.byJob.get(key);
    if (ofJob === undefined) return;
    ofJob.ids.delete(id);
    ofJob.blocked = without(ofJob.blocked, id);
    if (isOpen(evaluation)) ofJob.open -= 1;
    if (ofJob.ids.size === 0) this.byJob.delete(key);
  }
}

/** The empty list shared by jobs without a blocked evaluation, which is most jobs. */
const NONE: readonly string[] = [];

function without(ids: readonly string[], id: string): readonly string[] {
  if (!ids.includes(id)) return ids;
  return ids.length === 1 ? NONE : ids.filter((it) => it !== id);
}

export interface JobEvaluations {
  readonly ids: Set<string>;
  /** The IDs of the evaluations that wait for capacity. At most one remains after each entry. */
  blocked: readonly string[];
  /** The number of pending or blocked evaluations. */
  open: number;
  /** The index of the last change to any of the job's evaluations. */
  index: number;
}

/** Whether the evaluation has yet to be processed. Only an open evaluation accepts a plan. */
export function isOpen(evaluation: Evaluation): boolean {
  return evaluation.Status === "pending" || evaluation.Status === "blocked";
}
