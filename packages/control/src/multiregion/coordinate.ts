import { regionsOf } from "@steppe/model";
import { type Deployment, type Job, type JobRolloutResponse, QueryOptions } from "@steppe/proto";
import { runningDescription } from "@steppe/state";
import { Alarm } from "../alarm.ts";
import {
  AFTER_BATCH,
  decideRollout,
  explainRefusals,
  explainSkipped,
  holdFor,
  lostInTurn,
  type Part,
  partOf,
  type RolloutStep,
} from "./decide.ts";
import type { RolloutNeeds, RolloutTiming } from "./needs.ts";
import { batchOutcome } from "./own-part.ts";
import { refusalOf } from "./refusals.ts";

/**
 * Moves this region's part of rollouts that go over several regions, during one term. It reads how far
 * the others are and writes to its own log only: what is decided follows from their states, so neither
 * a lost answer nor a new leader changes it.
 */
export async function coordinateRollouts(
  term: number,
  needs: RolloutNeeds,
  timing: RolloutTiming,
  signal: AbortSignal,
): Promise<void> {
  const { view, clock, onApplied } = needs;
  const alarm = new Alarm();
  const open = new Set<string>();
  /** By deployment: what each region last said of which registration. */
  const lastSeen = new Map<string, Map<string, JobRolloutResponse>>();
  const follow = (id: string, { IsMultiregion }: Deployment) => {
    if (IsMultiregion && view.deployments.get(id)?.active) open.add(id);
    else {
      open.delete(id);
      lastSeen.delete(id);
    }
  };
  for (const [id, { deployment }] of view.deployments.byId) follow(id, deployment);
  const unsubscribe = onApplied(({ changes }) => {
    for (const [id, deployment] of changes.deployments) {
      follow(id, deployment);
      if (deployment.IsMultiregion) alarm.ring();
    }
  });
  const absences = new Absences(timing.awayMs, () => clock.monotonicMs());
  while (!signal.aborted) {
    await Promise.all([...open].map((id) => advance(id)));
    await alarm.wait(clock, open.size === 0 ? Number.POSITIVE_INFINITY : timing.lookMs, signal);
  }
  unsubscribe();

  async function advance(id: string): Promise<void> {
    const found = rolloutOf(needs, id);
    if (found === undefined) return;
    const { deployment, entry } = found;
    const { job, rollout } = entry;
    const outcome = deployment.Status === "running" ? batchOutcome(view, entry) : undefined;
    if (outcome !== undefined) return await write(deployment, AFTER_BATCH[outcome]);
    const names = regionsOf(job);
    const own = names.indexOf(needs.region);
    const answers = lastSeen.get(id) ?? new Map<string, JobRolloutResponse>();
    lastSeen.set(id, answers);
    const seen = await Promise.all(names.map((name, at) => (at === own ? "over" : look(name, job, rollout, answers))));
    const copy = { Namespace: job.Namespace, JobID: job.ID, Rollout: rollout };
    const refusals = names.map((name) => refusalOf(view, copy, name));
    // A region that keeps refusing the job is not skipped like one that is away.
    const parts = seen.map((part, at) => (part === "away" && refusals[at] !== undefined ? "failed" : part));
    if (signal.aborted) return;
    const now = view.deployments.get(id)?.deployment;
    if (now === undefined || now.Status !== deployment.Status) return;
    const { MaxParallel = 0, OnFailure = "" } = job.Multiregion?.Strategy ?? {};
    const step = decideRollout({
      status: now.Status,
      maxParallel: MaxParallel,
      onFailure: OnFailure,
      before: parts.slice(0, own),
      after: parts.slice(own + 1),
    });
    const regions = names.map((name, at) => ({
      name,
      part: parts[at],
      last: answers.get(name),
      record: view.regions.get(name),
    }));
    const holder = MaxParallel > 0 && now.Status === "pending" ? lostInTurn(regions.slice(0, own), rollout) : undefined;
    if (holder !== undefined && step.kind !== "fail") return await write(now, holdFor(holder, now));
    const skipped = names.filter((_, at) => parts[at] === "away");
    await write(
      now,
      explainRefusals(
        explainSkipped(step, skipped),
        now,
        refusals.flatMap((it) => it ?? []),
      ),
    );
  }

  async function look(
    name: string,
    { Namespace, ID }: Job,
    rollout: number,
    answers: Map<string, JobRolloutResponse>,
  ): Promise<Part> {
    try {
      const call = { signal, timeoutMs: LOOK_TIMEOUT_MS };
      const query = { ...QUERY, Region: name, Namespace };
      const there = await needs.route(name).jobs.rollout({ Query: query, JobID: ID }, call);
      answers.set(name, there);
      absences.end(name);
      const key = `${name} ${Namespace}/${ID} ${rollout}`;
      if (there.Rollout < rollout) return absences.at(key);
      absences.end(key);
      return there.Rollout > rollout ? "over" : partOf(there.Status);
    } catch (error) {
      if (!signal.aborted)
        needs.logger.debug({ err: error, region: name, job: ID }, "a region of a rollout did not answer");
      return absences.at(name);
    }
  }

  async function write(deployment: Deployment, step: RolloutStep): Promise<void> {
    if (step.kind === "wait") return;
    const { ID: DeploymentID, Status: From, TaskGroups } = deployment;
    const begins = step.kind === "move" && step.status === "running";
    const StatusDescription = begins ? runningDescription(deployment) : step.description;
    const common = { Term: term, DeploymentID, StatusDescription };
    const Rollback = Object.values(TaskGroups).some(({ AutoRevert }) => AutoRevert);
    try {
      const { Refusal } = await needs.propose(
        step.kind === "fail"
          ? { $case: "FailDeployment", value: { ...common, Rollback } }
          : { $case: "MoveDeployment", value: { ...common, From, Status: step.status } },
        { signal },
      );
      // It is looked at again with the change that made it so.
      if (Refusal !== undefined) needs.logger.debug({ DeploymentID, reason: Refusal.Message }, "deployment not moved");
    } catch (error) {
      if (!signal.aborted) needs.logger.warn({ err: error, DeploymentID }, "deployment not moved; trying again");
    }
  }
}

function rolloutOf({ view }: RolloutNeeds, id: string) {
  const deployment = view.deployments.get(id)?.deployment;
  const entry = deployment && view.jobs.get(deployment.Namespace, deployment.JobID);
  if (deployment === undefined || entry === undefined || entry.rolloutVersion !== deployment.JobVersion)
    return undefined;
  return { deployment, entry };
}

/** Since when something is missing, by name. */
class Absences {
  readonly #since: Map<string, number> = new Map();
  readonly #awayMs: number;
  readonly #nowMs: () => number;

  constructor(awayMs: number, nowMs: () => number) {
    this.#awayMs = awayMs;
    this.#nowMs = nowMs;
  }

  /** For a while it may come back at any moment. */
  at(name: string): Part {
    const since = this.#since.get(name) ?? this.#nowMs();
    this.#since.set(name, since);
    return this.#nowMs() - since >= this.#awayMs ? "away" : "waiting";
  }

  end(name: string): void {
    this.#since.delete(name);
  }
}

const QUERY = QueryOptions.create();
const LOOK_TIMEOUT_MS = 2_000;
