// Finds tasks that are about to restart. The test waits for them, or it would blame its faults for their restart.
//
// Only the node agent knows that a template is about to restart or signal a task, so the run asks it. A task that
// failed soon after its previous start counts as restarting until it has run for longer than it did then.
import type { AllocListStub, Job } from "@steppe/api-client";
import type { JobSpec } from "@steppe/cluster";
import { isRestarting, isWanted, type RegionalJob, readRegion, readRegionalJob } from "@steppe/cluster/jobs";
import { messageOf } from "@steppe/model/text";
import type { ChaosTarget } from "../target/target.ts";
import type { Problem } from "./context.ts";

/**
 * After this long, a pending restart no longer delays the test, because a template may keep changing. It is twice a
 * template's default wait and splay.
 */
const SETTLE_MS = 20_000;
/** A task that ran for longer than this before it failed is not in a crash loop. */
const SHORT_RUN_MS = 5_000;
const MARGIN_MS = 1_000;
const REQUESTED = "Restart was requested";

export class PendingRestarts {
  readonly #target: ChaosTarget;
  /** When a restart was first seen to be pending. */
  #sinceMs: number | undefined;

  constructor(target: ChaosTarget) {
    this.#target = target;
  }

  /**
   * Call once the job is up in all regions. Otherwise a region could register its instance, and so change a template,
   * just after this check.
   */
  async findProblem(job: JobSpec, region: string): Promise<Problem | undefined> {
    const problem = (severity: Problem["severity"], text: string): Problem => ({
      severity,
      text: `job ${job.ID} in ${region}: ${text}`,
    });
    // `jobProblem` already reports a region that does not respond.
    const regional = await readRegionalJob(this.#target, job, region).catch(() => undefined);
    const failing = regional?.allocations.find((it) => isWanted(it) && isFailing(it));
    if (failing !== undefined) return problem("pending", `${failing.Name} is restarting after a failure`);
    const text = regional && (await pendingRestart(regional));
    if (text === undefined) return undefined;
    this.#sinceMs ??= performance.now();
    return problem(performance.now() - this.#sinceMs < SETTLE_MS ? "pending" : "minor", text);
  }
}

function isFailing(allocation: AllocListStub): boolean {
  return (isRestarting(allocation) && !isRestartingOnRequest(allocation)) || isCrashLooping(allocation, Date.now());
}

/** Why one of the job's tasks is restarting on request, or is about to be restarted or notified by a template. */
async function pendingRestart({ target, region, job, allocations }: RegionalJob): Promise<string | undefined> {
  const reasons = allocations.filter(isWanted).map(async (allocation) => {
    const { ID: id, Namespace: namespace, Name, TaskGroup, ClientStatus } = allocation;
    if (isRestartingOnRequest(allocation)) return [`${Name} is restarting`];
    if (ClientStatus !== "running" || !actsOnChanges(job, TaskGroup)) return [];
    try {
      const { Tasks } = await readRegion(target, region, "GET /v1/client/allocation/{id}/pending", { id, namespace });
      return Object.entries(Tasks).map(([task, reason]) => `task ${task} of ${Name}: ${reason}`);
    } catch (error) {
      return [`${Name} may have a restart pending: ${messageOf(error)}`];
    }
  });
  return (await Promise.all(reasons)).flat()[0];
}

function actsOnChanges({ TaskGroups }: Job, group: string): boolean {
  const tasks = TaskGroups?.find(({ Name }) => Name === group)?.Tasks ?? [];
  return tasks.some(({ Templates }) => Templates?.some(({ ChangeMode }) => ChangeMode !== "noop"));
}

/** Whether the restart was requested, as by a template, and does not follow a failure. */
export function isRestartingOnRequest(allocation: AllocListStub): boolean {
  const waiting = Object.values(allocation.TaskStates ?? {}).filter((it) => it.State === "pending" && it.Restarts > 0);
  return (
    isRestarting(allocation) &&
    waiting.every(({ Events }) => Events?.findLast(({ Type }) => Type === "Restarting")?.RestartReason === REQUESTED)
  );
}

/** Whether a task failed soon after its previous start, and has not yet run for longer than it did then. */
function isCrashLooping({ TaskStates }: AllocListStub, nowMs: number): boolean {
  return Object.values(TaskStates ?? {}).some(({ State, Events }) => {
    const [previous, latest] = (Events ?? []).filter(({ Type }) => Type === "Started").slice(-2);
    const restart = Events?.findLast(({ Type }) => Type === "Restarting");
    if (State !== "running" || !previous || !latest || !restart || restart.RestartReason === REQUESTED) return false;
    const ranMs = (Number(restart.Time) - Number(previous.Time)) / 1e6;
    return ranMs >= 0 && ranMs < SHORT_RUN_MS && nowMs - Number(latest.Time) / 1e6 < ranMs + MARGIN_MS;
  });
}
