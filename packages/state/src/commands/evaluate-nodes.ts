import type { Evaluation, Node } from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import type { Step } from "../step.ts";
import type { AllocationState } from "../tables/allocations.ts";
import type { JobState } from "../tables/jobs.ts";
import { affectsPlacement } from "../tables/node-offer.ts";
import { isUsable } from "../tables/nodes.ts";
import { createEvaluation } from "./evaluations.ts";

/** Creates the evaluations for one command's changes to nodes: one per job, however many nodes affect the job. */
export class NodeEvaluations {
  readonly #ids: string[] = [];
  readonly #state: State;
  readonly #step: Step;
  readonly #triggeredBy: string;
  readonly #evaluated: Set<JobState> = new Set();

  constructor(state: State, step: Step, triggeredBy = "node-update") {
    this.#state = state;
    this.#step = step;
    this.#triggeredBy = triggeredBy;
  }

  outcome(): { EvalIDs: string[]; EvalCreateIndex: number } {
    return { EvalIDs: this.#ids, EvalCreateIndex: this.#ids.length > 0 ? this.#step.index : 0 };
  }

  /** Evaluates the jobs that have live allocations on the nodes. */
  jobsOn(nodes: readonly Node[]): this {
    for (const node of nodes) {
      for (const allocation of this.#state.nodes.allocationsOf(node.ID)) {
        if (!allocation.terminal) this.jobOf(allocation, node);
      }
    }
    return this;
  }

  /** Evaluates the system jobs, if this change of a node concerns them. */
  systemJobsAfter(before: Node | undefined, after: Node): this {
    const isConcerned = logSupports(this.#state.logVersion, "nodeOffers")
      ? affectsPlacement(before, after)
      : isUsable(after) && !(before !== undefined && isUsable(before) && before.ComputedClass === after.ComputedClass);
    return isConcerned ? this.systemJobs(after) : this;
  }

  /** As in Nomad, sysbatch jobs do not follow the nodes. */
  systemJobs(node: Node): this {
    const { jobs, logVersion } = this.#state;
    for (const job of jobs.system) {
      if (job.job.Type === "system" || !logSupports(logVersion, "nodeEvaluations")) this.#evaluate(job, node);
    }
    return this;
  }

  jobOf({ Namespace, JobID }: AllocationState, node: Node | undefined): void {
    const job = this.#state.jobs.get(Namespace, JobID);
    if (job !== undefined) this.#evaluate(job, node);
  }

  #evaluate(job: JobState, node: Node | undefined): void {
    if (this.#evaluated.has(job)) return;
    this.#evaluated.add(job);
    const because: Partial<Evaluation> =
      node === undefined ? {} : { NodeID: node.ID, NodeModifyIndex: node.ModifyIndex };
    this.#ids.push(createEvaluation(this.#state, this.#step, job.job, this.#triggeredBy, because).ID);
    this.#state.refreshStatus(this.#step, job);
  }
}
