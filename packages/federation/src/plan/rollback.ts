// Decides when the local region may start a rollback that replaces healthy instances. Pure. Regions take turns in the
// rollout's order, `max_parallel` at a time. The earlier version is proved healthy, so the precautions that
// `next-step.ts` takes against spreading a bad version do not apply, and a region that is unreachable is skipped.
import type { Situation } from "./next-step.ts";
import type { OtherRegion } from "./other-region.ts";
import { decideTurn, isActive, type Phase, phaseOf, type RolloutStep } from "./turns.ts";

export function rollbackStep({ deployment, strategy, progress, before, after }: Situation): RolloutStep {
  const failsAll = strategy?.OnFailure === "fail_all" && progress.Status === "failed";
  const phaseFor = ({ phase, last }: OtherRegion): Phase => {
    if (phase === "failed") return phaseOf(last?.LocalStatus ?? "");
    // With `on_failure = "fail_all"`, a region whose deployment is still active has yet to learn of the failure, and
    // will roll back too.
    return failsAll && isActive(phase) ? "waiting" : "over";
  };
  return decideTurn({
    status: deployment.Status,
    maxParallel: strategy?.MaxParallel ?? 0,
    onFailure: "",
    before: before.map(phaseFor),
    after: after.map(phaseFor),
  });
}
