// Moves this region's deployments of multiregion jobs along, as their plans say. A plan follows from the other regions'
// states and from what the deployment stores, so neither a lost report nor a new leader changes it.
import { regionsOf, sameMessage } from "@steppe/model";
import { type Deployment, MoveDeployment, type RolloutProgress } from "@steppe/proto";
import { type JobKey, type JobView, jobKey, logSupports, runningDescription, type StateView } from "@steppe/state";
import type { LeaderContext } from "../context.ts";
import { rejectionOf } from "../outbox/rejections.ts";
import { hasProved } from "../plan/next-step.ts";
import type { Plan } from "../plan/plan.ts";
import { AFTER_BATCH, type RolloutStep } from "../plan/turns.ts";
import type { Rollout } from "../plan/whole-job.ts";
import { holdsOfOlderLog } from "../view/older-releases.ts";
import { progressOf } from "../view/progress.ts";
import type { FederationView } from "../view/view.ts";

interface OpenDeployment {
  readonly id: string;
  readonly lastSeen: Map<string, RolloutProgress>;
}

/** Lives for one term. */
export class Rollouts {
  readonly #term: number;
  readonly #context: LeaderContext;
  /** A job has one active deployment at most. */
  readonly #open: Map<JobKey, OpenDeployment> = new Map();

  constructor(term: number, context: LeaderContext) {
    this.#term = term;
    this.#context = context;
    this.follow([...context.state.deployments.byId.values()].map(({ deployment }) => deployment));
  }

  /** Takes note of deployments that have changed. Returns whether any is of a multiregion job. */
  follow(changed: Iterable<Deployment>): boolean {
    // Of the other deployments, only that of a rollback is ever pending.
    const multiregion = [...changed].filter(({ IsMultiregion, Status }) => IsMultiregion || Status === "pending");
    for (const { ID: id, Namespace, JobID } of multiregion) {
      const key = jobKey(Namespace, JobID);
      if (this.#context.state.deployments.get(id)?.active && this.#open.get(key)?.id !== id)
        this.#open.set(key, { id, lastSeen: new Map() });
    }
    return multiregion.length > 0;
  }

  /** The jobs that are being rolled out; with `region`, those whose progress there is needed. */
  jobs(region?: string): JobKey[] {
    const { jobs, deployments } = this.#context.state;
    for (const [key, { id }] of this.#open)
      if (!deployments.get(id)?.active || !jobs.byKey.has(key)) this.#open.delete(key);
    const names = (key: JobKey, name: string) => regionsOf((jobs.byKey.get(key) as JobView).job).includes(name);
    return [...this.#open.keys()].filter((key) => region === undefined || names(key, region));
  }

  /** For the job's plan. Remembers what the view says of the other regions. */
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
      holds: deployment.Holds.length > 0 ? deployment.Holds : holdsOfOlderLog(deployment),
      storesHolds: logSupports(state.logVersion, "plan"),
      release: logSupports(state.logVersion, "failover") ? "unblock" : "resume",
      resumesAs: logSupports(state.logVersion, "startVersions") ? "running" : "pending",
      origin: state.registrations.get(key)?.Write?.Job?.Region,
      isOutdated:
        job.Type === "service" && [...entry.allocations].some((it) => !it.terminal && it.Job.Version !== job.Version),
      lastSeen: open.lastSeen,
      rejectionBy: (region) => rejectionOf(state, registration, region)?.StatusDescription,
    };
  }

  /** Call it in the turn of the event loop in which the plans were made. */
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
    const { state, propose, logger } = this.#context;
    const { ID: DeploymentID, Status: From, StatusDescription, Holds, TaskGroups } = deployment;
    const unchanged = MoveDeployment.create({
      Term: this.#term,
      DeploymentID,
      From,
      Status: From,
      StatusDescription,
      Holds,
    });
    const move = { ...unchanged };
    if (step.kind === "move") {
      move.Status = step.status;
      move.StatusDescription = step.status === "running" ? runningDescription(deployment) : step.description;
    }
    if (logSupports(state.logVersion, "plan")) {
      if (step.kind === "move") move.Holds = [...(step.holds ?? [])];
      // A write would reject the plans that a running deployment has under way, and that deployment needs no proof yet.
      move.Proved = isNewlyProved && (step.kind === "move" || From !== "running");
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
    // The deployment has changed meanwhile, and that change starts another round.
    if (Refusal) logger.debug({ DeploymentID, reason: Refusal.Message }, "deployment not moved");
  }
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
