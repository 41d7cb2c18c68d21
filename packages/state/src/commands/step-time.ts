// Steps the region's time, when its servers' clocks say that it is wrong. Stamps, such as a job's `SubmitTime`, are history,
// and stay. Whatever is being timed keeps the time that it has left.
//
// Stamps could not be rewritten anyway, because other regions hold them too.
import type { Outcome, StepTime } from "@steppe/proto";
import type { State } from "../state.ts";
import { done, refuse, type Step } from "../step.ts";

/** The index of the last step of the region's time; 0 before the first. Times of different eras cannot be compared. */
export function eraOf({ timeStep }: Pick<State, "timeStep">): number {
  return timeStep?.Index ?? 0;
}

export function stepTime(state: State, step: Step, { Era, Offset, DownUntil }: StepTime): Outcome {
  if (Era !== eraOf(state)) return refuse(step, "stale-term", "the time was stepped since");
  const { time: before, lease } = state;
  const time = Math.max(before + Offset, DownUntil);
  state.time = time;
  state.timeStep = { Index: step.index, Time: time, Offset };
  state.digest.number(time);
  if (time === before) return done(step);

  // Even downtime may be a wrong clock's word, and promise 1 must not depend on that.
  for (const remembered of [state.outcomes, state.longOutcomes, state.pieces]) remembered.shift(time - before);
  // The leader's duties have set their alarms by the old time, so its term ends. That is no change of the lease: the
  // other servers still wait for its expiry, because the holder notices only at its next renewal.
  if (lease !== undefined) state.lease = { ...lease, Expires: Math.min(lease.Expires, time), SuccessorUntil: 0 };
  if (Offset === 0) return done(step);

  // Before the first step, each server stamped by its own clock, so a deadline may be right although the time was not.
  const moved: Move = (at, duration = Infinity) => (Era === 0 ? Math.min(at, time + duration) : at + Offset);
  moveDeadlines(state, { ...step, time }, (at, duration) => at && moved(at, duration));
  for (const job of state.jobs.periodic) job.lastLaunch = Math.min(job.lastLaunch, time);
  return done(step);
}

/** Converts a deadline, which lies at most `duration` ahead, to the new time. */
type Move = (at: number, duration?: number) => number;

function moveDeadlines(state: State, step: Step, moved: Move): void {
  for (const variable of state.variables.byKey.values()) {
    const { Lock: held, LockDelayUntil: delayed } = variable;
    if (held === undefined && delayed === 0) continue;
    const Lock = held && { ...held, Expires: moved(held.Expires, held.TTL) };
    state.putVariable(step, { ...variable, Lock, LockDelayUntil: moved(delayed, 0) });
  }
  for (const node of state.nodes.nodes) {
    if (!node?.DrainStrategy?.ForceDeadline) continue;
    const ForceDeadline = moved(node.DrainStrategy.ForceDeadline, node.DrainStrategy.Deadline);
    state.putNode(step, { ...node, DrainStrategy: { ...node.DrainStrategy, ForceDeadline }, ModifyIndex: step.index });
  }
  for (const { deployment, active } of state.deployments.byId.values()) {
    if (!active) continue;
    const groups = Object.entries(deployment.TaskGroups).map(([name, group]) => [
      name,
      { ...group, RequireProgressBy: moved(group.RequireProgressBy, group.ProgressDeadline) },
    ]);
    state.putDeployment(step, { ...deployment, TaskGroups: Object.fromEntries(groups) });
  }
  for (const evaluation of state.evaluations.byId.values()) {
    if (evaluation.Status !== "pending" || evaluation.WaitUntil === 0) continue;
    state.putEvaluation(step, { ...evaluation, WaitUntil: moved(evaluation.WaitUntil), ModifyIndex: step.index });
  }
  for (const write of state.queuedWrites.values()) {
    const { Queued } = write;
    if (Queued?.Status !== "waiting") continue;
    state.putQueuedWrite(step, { ...write, Queued: { ...Queued, Expires: moved(Queued.Expires) } });
  }
  // The grace before a failover counts from a region's loss.
  for (const record of state.regions.values())
    state.regions.set(record.Region, { ...record, Since: moved(record.Since, 0) });
}
