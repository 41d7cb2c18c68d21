// Checks a plan against a cluster's parts, before anything is done to them.
import { OPERATIONS, type ProcessState } from "@steppe/cluster";
import { about, requireKnown } from "../errors.ts";
import { mayDeclare, regionsOf, servicesOf } from "../schema/job.ts";
import { expectedLayout, type Layout, regionNames, shapeDifferences, targetsOf } from "../target/layout.ts";
import { randomSteps } from "./generate.ts";
import type { Plan } from "./plan.ts";
import { splitService } from "./probes.ts";
import { nameOf, type PlannedStep, timelineOf } from "./steps.ts";

/** The plan with the cluster's shape and with its random faults drawn. Throws if it cannot run there. */
export function fitPlan(plan: Plan, layout: Layout): Plan {
  const differences = shapeDifferences(plan.cluster, layout.shape);
  if (differences.length > 0) throw new Error(`the cluster does not match the scenario: ${differences.join("; ")}`);
  const regions = regionNames(layout);
  for (const job of plan.jobs) {
    for (const region of regionsOf(job, regions))
      about({}, `job ${job.ID}`, () => requireKnown("region", region, regions));
  }
  for (const it of plan.probes) about(it, `probe "${it.name}"`, () => requireKnown("region", it.region, regions));
  for (const it of plan.checks) about(it, "check", () => requireKnown("region", it.region, regions));
  const steps = plan.seed === undefined ? plan.steps : randomSteps({ ...plan, seed: plan.seed }, layout);
  rehearse(steps, layout);
  // A replay needs the same port only if the scenario asked for it.
  const { httpPort: _, ...shape } = layout.shape;
  return { ...plan, steps, cluster: { ...shape, ...plan.cluster } };
}

/** For a cluster that is yet to start, and so will have only the plan's own jobs and services. */
export function checkForNewCluster(plan: Plan): void {
  const { jobs, probes, checks } = fitPlan(plan, expectedLayout(plan.cluster));
  const ids = jobs.map(({ ID }) => ID);
  for (const check of checks) about(check, "check", () => requireKnown("job", check.job, ids));
  for (const probe of probes) {
    const name = probe.service && splitService(probe.service).name;
    if (name === undefined || jobs.some((job) => mayDeclare(job, name))) continue;
    about(probe, `probe "${probe.name}"`, () => requireKnown("service", name, jobs.flatMap(servicesOf)));
  }
}

/** Follows the parts' states through the steps, to refuse for example a `wipe` of what is still running. */
function rehearse(steps: readonly PlannedStep[], layout: Layout): void {
  let faults: { step?: PlannedStep; id: string; state: ProcessState }[] = layout.parts.map(({ id, state }) => ({
    id,
    state,
  }));
  const stateOf = (id: string): ProcessState => faults.findLast((it) => it.id === id)?.state ?? "running";
  let isPredictable = true;
  for (const event of timelineOf(steps)) {
    if (event.kind === "undo") faults = faults.filter(({ step }) => step !== event.step);
    if (event.kind !== "apply") continue;
    const { step } = event;
    const operation = step.do;
    // A function may have done anything to the parts.
    isPredictable &&= operation !== undefined;
    if (operation === undefined) continue;
    about(step, `step "${nameOf(step)}"`, () => {
      const { states, isDestructive, leavesState: state, needsContainers } = OPERATIONS[operation.kind];
      if (needsContainers && !layout.shape.docker)
        throw new Error(`${operation.kind} requires a cluster in containers (-docker)`);
      const named = targetsOf(operation, layout).map(({ id }) => id);
      const hit = named.filter((id) => states?.includes(stateOf(id)) ?? true);
      if (isPredictable && states !== undefined && hit.length < (isDestructive ? named.length : 1)) {
        const other = named.find((id) => !hit.includes(id)) ?? "";
        throw new Error(`${other} will be ${stateOf(other)} at that point, and must be ${states.join(" or ")}`);
      }
      if (state === "running") faults = faults.filter(({ id }) => !hit.includes(id));
      else if (state !== undefined) faults.push(...hit.map((id) => ({ step, id, state })));
    });
  }
}
