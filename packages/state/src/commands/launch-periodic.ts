import { isPeriodicActive, periodicChild } from "@steppe/model";
import type { LaunchPeriodic, Outcome } from "@steppe/proto";
import { logSupports } from "../log-version.ts";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";
import type { JobState } from "../tables/jobs.ts";
import { isSingleton } from "../wanted-count.ts";
import { childrenOf } from "./children.ts";
import { createEvaluation } from "./evaluations.ts";
import { termPassed } from "./lease.ts";
import { putJob } from "./register-job.ts";
import { eraOf } from "./step-time.ts";

const SECOND = 1e9;

/** Launches a child of a periodic job, unless this time was already launched or `ProhibitOverlap` forbids it. */
export function launchPeriodic(state: State, step: Step, command: LaunchPeriodic): Outcome {
  const parent = state.jobs.get(command.Namespace, command.JobID);
  if (!command.Forced && termPassed(state, command.Term))
    return refuse(step, "stale-term", "the lease term has passed");
  if (parent === undefined) return refuse(step, "refused", "job not found");
  if (parent.job.Periodic === undefined) return refuse(step, "refused", "can't force launch non-periodic job");
  if (logSupports(state.logVersion, "launches") ? !isPeriodicActive(parent.job) : parent.job.Stop) {
    const [id, namespace] = [JSON.stringify(parent.job.ID), parent.job.Namespace];
    return refuse(
      step,
      "refused",
      `force launch for job ${id} failed: can't force run non-tracked job ${id} (${namespace})`,
    );
  }
  if (isSingleton(state, parent.job) && !(command.Forced && state.singletons.get(parent.key)?.Status === "held")) {
    const holder = state.votes.get(parent.key)?.Ballot?.Holder;
    const last = holder ? `, which was last granted to region ${JSON.stringify(holder)}` : "";
    return refuse(step, "refused", `a singleton is launched only by the region that holds its lease${last}`);
  }
  if (!command.Forced && command.LaunchTime <= parent.lastLaunch) return done(step);
  if (!command.Forced) {
    parent.lastLaunch = command.LaunchTime;
    state.digest.number(command.LaunchTime);
  }
  if (!command.Forced && wasLaunchedEarly(state, parent, command.LaunchTime)) return done(step);
  if (!command.Forced && parent.job.Periodic.ProhibitOverlap && hasLiveChild(state, parent)) return done(step);
  return launchChild(state, step, parent, command.LaunchTime);
}

/** A child's ID contains its launch time in seconds. If that ID is taken, the child gets the next free second. */
export function launchChild(state: State, step: Step, parent: JobState, time: number): Outcome {
  let launchTime = time;
  let child = periodicChild(parent.job, launchTime);
  while (state.jobs.get(child.Namespace, child.ID) !== undefined) {
    launchTime += SECOND;
    child = periodicChild(parent.job, launchTime);
  }
  const stored = putJob(state, step, child, undefined);
  const evaluation = createEvaluation(state, step, stored.job, "periodic-job");
  state.refreshStatus(step, stored);
  return done(step, {
    EvalID: evaluation.ID,
    EvalCreateIndex: step.index,
    JobModifyIndex: stored.job.JobModifyIndex,
    JobID: child.ID,
  });
}

/** Whether this time was launched before the region's time was set back. */
function wasLaunchedEarly(state: State, parent: JobState, time: number): boolean {
  const { Namespace, ID } = periodicChild(parent.job, time);
  return (state.jobs.get(Namespace, ID)?.job.CreateIndex ?? Infinity) <= eraOf(state);
}

function hasLiveChild(state: State, parent: JobState): boolean {
  return childrenOf(state, parent).some(({ Status }) => Status !== "dead");
}
