// Moves this region's deployments of multiregion jobs along. What is decided follows from the other regions' states, so
// neither a lost report nor a new leader changes it.
import { regionsOf } from "@steppe/model";
import type { Deployment } from "@steppe/proto";
import {
  FAILOVER_LOG_VERSION,
  isSingleton,
  type JobKey,
  type JobView,
  jobKey,
  runningDescription,
  type StateView,
} from "@steppe/state";
import type { FederationView } from "../view/view.ts";
import { nextStep } from "./next-step.ts";
import { otherRegionsOf, type RolloutContext, type RolloutMemory } from "./other-regions.ts";
import { AFTER_BATCH, type RolloutStep } from "./turns.ts";

/** Lives for one term. */
export class Rollouts {
  readonly #term: number;
  readonly #context: RolloutContext;
  /** By ID, the active deployments. */
  readonly #open: Map<string, RolloutMemory & { readonly key: JobKey }> = new Map();

  constructor(term: number, context: RolloutContext) {
    this.#term = term;
    this.#context = context;
    this.follow([...context.state.deployments.byId.values()].map(({ deployment }) => deployment));
  }

  /** Takes note of deployments that have changed. Returns whether any is of a multiregion job. */
  follow(changed: Iterable<Deployment>): boolean {
    const multiregion = [...changed].filter(({ IsMultiregion }) => IsMultiregion);
    for (const { ID, Namespace, JobID } of multiregion) {
      if (!this.#context.state.deployments.get(ID)?.active) this.#open.delete(ID);
      else if (!this.#open.has(ID))
        this.#open.set(ID, { key: jobKey(Namespace, JobID), lastSeen: new Map(), lackingSince: new Map() });
    }
    return multiregion.length > 0;
  }

  /** The jobs whose progress in the region is needed. */
  jobsIn(region: string): JobKey[] {
    return [...this.#open.values()].flatMap(({ key }) => {
      const job = this.#context.state.jobs.byKey.get(key)?.job;
      return job !== undefined && regionsOf(job).includes(region) ? key : [];
    });
  }

  async advance(view: FederationView, signal: AbortSignal): Promise<void> {
    const { state } = this.#context;
    const writes = [...this.#open].map(([id, memory]) => {
      const deployment = state.deployments.get(id)?.deployment;
      const entry = state.jobs.byKey.get(memory.key);
      if (deployment === undefined || entry === undefined) return void this.#open.delete(id);
      if (entry.rolloutVersion !== deployment.JobVersion) return undefined;
      return this.#write(deployment, this.#stepOf(view, deployment, entry, memory), signal);
    });
    await Promise.all(writes);
  }

  #stepOf(view: FederationView, deployment: Deployment, entry: JobView, memory: RolloutMemory): RolloutStep {
    const { state } = this.#context;
    const outcome = deployment.Status === "running" ? batchOutcome(state, entry) : undefined;
    if (outcome !== undefined) return AFTER_BATCH[outcome];
    if (deployment.Status === "pending" && awaitsLease(state, entry, this.#context.region)) return { kind: "wait" };
    const origin = state.registrations.get(entry.key)?.Write?.Job?.Region;
    return nextStep({
      deployment,
      strategy: entry.job.Multiregion?.Strategy,
      origin,
      submitTime: entry.job.SubmitTime,
      release: state.logVersion >= FAILOVER_LOG_VERSION ? "unblock" : "resume",
      ...otherRegionsOf(view, this.#context, { entry, origin }, memory),
    });
  }

  async #write(deployment: Deployment, step: RolloutStep, signal: AbortSignal): Promise<void> {
    if (step.kind === "wait") return;
    const { ID: DeploymentID, Status: From, TaskGroups } = deployment;
    const begins = step.kind === "move" && step.status === "running";
    const StatusDescription = begins ? runningDescription(deployment) : step.description;
    const common = { Term: this.#term, DeploymentID, StatusDescription };
    const Rollback = Object.values(TaskGroups).some(({ AutoRevert }) => AutoRevert);
    const { Refusal } = await this.#context.propose(
      step.kind === "fail"
        ? { $case: "FailDeployment", value: { ...common, Rollback } }
        : { $case: "MoveDeployment", value: { ...common, From, Status: step.status } },
      { signal },
    );
    // The deployment has changed meanwhile, and that change starts another round.
    if (Refusal) this.#context.logger.debug({ DeploymentID, reason: Refusal.Message }, "deployment not moved");
  }
}

/** Until some region holds a singleton, each would finish its deployment with nothing to run, and call the version stable. */
function awaitsLease(state: StateView, { job, key }: JobView, region: string): boolean {
  if (!isSingleton(state, job) || job.TaskGroups.every(({ Count }) => Count === 0)) return false;
  const { Released = true, Holder } = state.votes.get(key)?.Ballot ?? {};
  return Released || (Holder === region && state.singletons.get(key)?.Status !== "held");
}

/** How a batch job has ended here; undefined while any of it runs or is still to come, and for other jobs. */
function batchOutcome(
  { evaluations }: StateView,
  { job, allocations, liveAllocations }: JobView,
): "complete" | "failed" | undefined {
  if ((job.Type !== "batch" && job.Type !== "sysbatch") || liveAllocations > 0) return undefined;
  if ((evaluations.ofJob(job.Namespace, job.ID)?.open ?? 0) > 0) return undefined;
  const last = [...allocations].filter((it) => it.Job.Version === job.Version && it.NextAllocation === "");
  return last.some(({ ClientStatus }) => ClientStatus === "failed") ? "failed" : "complete";
}
