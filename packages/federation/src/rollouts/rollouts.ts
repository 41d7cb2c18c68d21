// Advances this region's deployments of multiregion jobs according to the plan that `planJob` makes for each job. A
// plan follows from the other regions' states and from what the deployment stores, so neither a lost report nor a new
// leader changes it.
import { regionsOf, sameMessage } from "@steppe/model";
import { type Deployment, MoveDeployment, type RolloutProgress } from "@steppe/proto";
import { type JobKey, type JobView, jobKey, runningDescription, type StateView } from "@steppe/state";
import type { LeaderContext } from "../context.ts";
import { rejectionOf } from "../outbox/rejections.ts";
import { hasProved } from "../plan/next-step.ts";
import type { Plan } from "../plan/plan.ts";
import { AFTER_BATCH, type RolloutStep } from "../plan/turns.ts";
import type { Rollout } from "../plan/whole-job.ts";
import { progressOf } from "../view/progress.ts";
import type { FederationView } from "../view/view.ts";
import { holdsOf } from "./stored-holds.ts";

interface OpenDeployment {
  readonly id: string;
  readonly lastSeen: Map<string, RolloutProgress>;
}

/** Tracks the active multiregion deployments during one leader term. */
export class Rollouts {
  readonly #term: number;
  readonly #context: LeaderContext;
  /** Each job's active deployment; a job has at most one. */
  readonly #open: Map<JobKey, OpenDeployment> = new Map();

  constructor(term: number, context: LeaderContext) {
    this.#term = term;
    this.#context = context;
    this.follow([...context.state.deployments.byId.values()].map(({ deployment }) => deployment));
  }

  /** Tracks the active multiregion deployments in `changed`. Returns whether any multiregion deployment changed. */
  follow(changed: Iterable<Deployment>): boolean {
    // A pending deployment without `IsMultiregion` is always a rollback that waits for this region's turn.
    const multiregion = [...changed].filter(({ IsMultiregion, Status }) => IsMultiregion || Status === "pending");
    for (const { ID: id, Namespace, JobID } of multiregion) {
      const key = jobKey(Namespace, JobID);
      if (this.#context.state.deployments.get(id)?.active && this.#open.get(key)?.id !== id)
        this.#open.set(key, { id, lastSeen: new Map() });
    }
    return multiregion.length > 0;
  }

  /** The jobs that are being rolled out. With `region`, only the jobs that name that region. */
  jobs(region?: string): JobKey[] {
    const { jobs, deployments } = this.#context.state;
    for (const [key, { id }] of this.#open)
      if (!deployments.get(id)?.active || !jobs.byKey.has(key)) this.#open.delete(key);
    const names = (key: JobKey, name: string) => regionsOf((jobs.byKey.get(key) as JobView).job).includes(name);
    return [...this.#open.keys()].filter((key) => region === undefined || names(key, region));
  }

  get awaitsTurn(): boolean {
    const { deployments } = this.#context.state;
    return [...this.#open.values()].some(({ id }) => deployments.get(id)?.deployment.Status === "pending");
  }

  /** Builds the rollout input of the job's plan, and remembers each other region's latest progress. */
  of({ peers }: FederationView, entry: JobView): Rollout | undefined {
    const { state } = this.#context;
    const { job, key } = entry;
    const open = this.#open.get(key);
    const deployment = open && state.deployments.get(open.id)?.deployment;
    if (open === undefined || deployment === undefined || deployment.JobVersion < entry.rolloutVersion)
      return undefined;
    for (const [name, peer] of peers) {
      const there = peer.progress(key);
      if (there?.Rollout === entry.rollout) open.lastSeen.set(name, there);
    }
    const registration = { Namespace: job.Namespace, JobID: job.ID, Rollout: entry.rollout };
    return {
      deployment,
      strategy: (entry.version(entry.rolloutVersion) ?? job).Multiregion?.Strategy,
      progress: progressOf(state, key),
      holds: holdsOf(deployment),
      origin: state.registrations.get(key)?.Write?.Job?.Region,
      isOutdated:
        job.Type === "service" && [...entry.allocations].some((it) => !it.terminal && it.Job.Version !== job.Version),
      lastSeen: open.lastSeen,
      rejectionBy: (region) => rejectionOf(state, registration, region)?.StatusDescription,
    };
  }

  /**
   * Writes the plans' steps. Call this in the same tick of the event loop in which the plans were made, so that the
   * deployments cannot have changed since.
   */
  async advance(plans: ReadonlyMap<JobKey, Plan>, signal: AbortSignal): Promise<void> {
    const { state } = this.#context;
    const writes = [...this.#open].map(([key, { id, lastSeen }]) => {
      const [deployment, entry, step] = [
        state.deployments.get(id)?.deployment,
        state.jobs.byKey.get(key),
        plans.get(key)?.step,
      ];
      if (deployment === undefined || entry === undefined || step === undefined) return undefined;
      const outcome = deployment.Status === "running" ? batchOutcome(state, entry) : undefined;
      const isNewlyProved = !entry.job.Proved && [...lastSeen.values()].some(hasProved);
      return this.#write(deployment, outcome === undefined ? step : AFTER_BATCH[outcome], isNewlyProved, signal);
    });
    await Promise.all(writes);
  }

  async #write(deployment: Deployment, step: RolloutStep, isNewlyProved: boolean, signal: AbortSignal): Promise<void> {
    const { propose, logger } = this.#context;
    const { ID: DeploymentID, Status: From, StatusDescription, Holds, TaskGroups } = deployment;
    const unchanged = MoveDeployment.create({
      Term: this.#term,
      DeploymentID,
      From,
      Status: From,
      StatusDescription,
      Holds,
    });
    const move = { ...unchanged, Proved: isNewlyProved };
    if (step.kind === "move") {
      move.Status = step.status;
      move.StatusDescription = step.status === "running" ? runningDescription(deployment) : step.description;
      move.Holds = [...(step.holds ?? [])];
    }
    if (step.kind !== "fail" && sameMessage("MoveDeployment", move, unchanged)) return;
    const Rollback = Object.values(TaskGroups).some(({ AutoRevert }) => AutoRevert);
    const { Refusal } = await propose(
      step.kind === "fail"
        ? {
            $case: "FailDeployment",
            value: { Term: this.#term, DeploymentID, StatusDescription: step.description, Rollback },
          }
        : { $case: "MoveDeployment", value: move },
      { signal },
    );
    // The deployment has changed meanwhile, and that change makes the leader plan again.
    if (Refusal) logger.debug({ DeploymentID, reason: Refusal.Message }, "deployment not moved");
  }
}

/** The outcome of a batch job in this region; undefined while work is running or pending, and for other job types. */
function batchOutcome(
  { evaluations }: StateView,
  { job, allocations, liveAllocations }: JobView,
): "complete" | "failed" | undefined {
  if ((job.Type !== "batch" && job.Type !== "sysbatch") || liveAllocations > 0) return undefined;
  if ((evaluations.ofJob(job.Namespace, job.ID)?.open ?? 0) > 0) return undefined;
  const last = [...allocations].filter((it) => it.Job.Version === job.Version && it.NextAllocation === "");
  return last.some(({ ClientStatus }) => ClientStatus === "failed") ? "failed" : "complete";
}
