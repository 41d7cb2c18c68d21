import { pause, regionsOf } from "@steppe/model";
import type { Deployment } from "@steppe/proto";
import { FAILOVER_LOG_VERSION, type JobKey, type JobView, runningDescription } from "@steppe/state";
import { Alarm } from "../alarm.ts";
import { AFTER_BATCH, type Part, partOf, type RolloutStep } from "./decide.ts";
import type { RegionStanding, RolloutNeeds, RolloutTiming } from "./needs.ts";
import { nextStep, type Peer } from "./next-step.ts";
import { batchOutcome } from "./own-part.ts";
import { Absences, askProgress, type Progress } from "./progress.ts";
import { refusalOf } from "./refusals.ts";

/** What this leader remembers of a deployment's other regions. */
interface Memory {
  readonly lastSeen: Map<string, Progress>;
  /** Those that answer, and lack the registration. */
  readonly lacking: Absences;
}

/** An open deployment, as it was before the other regions were asked. */
interface Rollout extends Memory {
  readonly deployment: Deployment;
  readonly entry: JobView;
}

interface Answer {
  readonly standing: RegionStanding;
  readonly jobs?: ReadonlyMap<JobKey, Progress> | undefined;
}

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
  const absences = () => new Absences(timing.awayMs, () => clock.monotonicMs());
  const silent = absences();
  const open = new Map<string, Memory>();
  const follow = (id: string, { IsMultiregion }: Deployment) => {
    if (!IsMultiregion || !view.deployments.get(id)?.active) open.delete(id);
    else if (!open.has(id)) open.set(id, { lastSeen: new Map(), lacking: absences() });
  };
  for (const [id, { deployment }] of view.deployments.byId) follow(id, deployment);
  const unsubscribe = onApplied(({ changes }) => {
    for (const [id, deployment] of changes.deployments) {
      follow(id, deployment);
      if (deployment.IsMultiregion) alarm.ring();
    }
    // A region may return while no rollout asks it anything.
    for (const [name, { after }] of changes.regions) if (!after?.Unreachable) silent.end(name);
  });
  while (!signal.aborted) {
    await advanceAll();
    // A round costs in proportion to the open deployments, so with many, changes must not start one round each.
    const restMs = Math.min(open.size, timing.lookMs);
    if (restMs > 1) await pause(clock, restMs, signal);
    await alarm.wait(clock, open.size === 0 ? Number.POSITIVE_INFINITY : timing.lookMs - restMs, signal);
  }
  unsubscribe();

  async function advanceAll(): Promise<void> {
    const rollouts = [...open].flatMap(([id, memory]) => rolloutOf(needs, id, memory) ?? []);
    const entries = rollouts.map(({ entry }) => entry);
    const names = new Set(entries.flatMap(({ job }) => regionsOf(job)));
    names.delete(needs.region);
    const answers = new Map([...names].map((name) => [name, ask(name, entries)]));
    await Promise.all(rollouts.map((rollout) => advance(rollout, answers)));
  }

  async function ask(name: string, entries: readonly JobView[]): Promise<Answer> {
    const standing = needs.standingOf?.(name) ?? "known";
    if (standing === "removed") return { standing };
    const named = entries.filter(({ job }) => regionsOf(job).includes(name));
    const jobs = await askProgress(needs, name, named, signal);
    if (jobs !== undefined) silent.end(name);
    return { standing, jobs };
  }

  async function advance(rollout: Rollout, answers: ReadonlyMap<string, Promise<Answer>>): Promise<void> {
    const {
      entry,
      deployment: { ID, Status },
    } = rollout;
    const outcome = Status === "running" ? batchOutcome(view, entry) : undefined;
    if (outcome !== undefined) return await write(rollout.deployment, AFTER_BATCH[outcome]);
    const { job, key } = entry;
    const names = regionsOf(job);
    const own = names.indexOf(needs.region);
    const peers = await Promise.all(
      names.flatMap((name) => answers.get(name)?.then((it) => peerOf(name, it, rollout)) ?? []),
    );
    const deployment = view.deployments.get(ID)?.deployment;
    if (signal.aborted || deployment?.Status !== Status) return;
    const step = nextStep({
      deployment,
      strategy: job.Multiregion?.Strategy,
      origin: view.registrations.get(key)?.Write?.Job?.Region,
      submitTime: job.SubmitTime,
      release: view.logVersion >= FAILOVER_LOG_VERSION ? "unblock" : "resume",
      before: peers.slice(0, own),
      after: peers.slice(own),
    });
    await write(deployment, step);
  }

  function peerOf(name: string, { standing, jobs }: Answer, { entry, lastSeen, lacking }: Rollout): Peer {
    const there = jobs?.get(entry.key);
    const record = view.regions.get(name);
    const isSilent = there === undefined || there.Rollout < entry.rollout;
    if (!isSilent) lacking.end(name);
    if (there?.Rollout === entry.rollout) lastSeen.set(name, there);
    const part = (): Part => {
      if (there === undefined) return standing === "removed" || record?.Failed ? "away" : silent.at(name);
      if (isSilent) return lacking.at(name);
      return there.Rollout > entry.rollout ? "over" : partOf(there.Status);
    };
    const copy = { Namespace: entry.job.Namespace, JobID: entry.job.ID, Rollout: entry.rollout };
    const refusal = isSilent && standing !== "removed" ? refusalOf(view, copy, name)?.StatusDescription : undefined;
    return { name, standing, part: part(), isSilent, last: lastSeen.get(name), record, refusal };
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
      if (!signal.aborted)
        needs.logger.warn({ err: error, DeploymentID }, "multiregion deployment update failed; trying again");
    }
  }
}

function rolloutOf({ view }: RolloutNeeds, id: string, memory: Memory): Rollout | undefined {
  const deployment = view.deployments.get(id)?.deployment;
  const entry = deployment && view.jobs.get(deployment.Namespace, deployment.JobID);
  if (deployment === undefined || entry === undefined || entry.rolloutVersion !== deployment.JobVersion)
    return undefined;
  return { ...memory, deployment, entry };
}
