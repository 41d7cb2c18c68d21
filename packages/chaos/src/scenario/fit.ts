// Checks a plan against a cluster, before anything is done to it.
import {
  formatOperation,
  OPERATIONS,
  type Operation,
  type ProcessState,
  processesTargeted,
  splitByState,
} from "@steppe/cluster";
import { inContext, requireKnown } from "../errors.ts";
import { regionsOf } from "../schema/job.ts";
import type { ClusterShape } from "../schema/scenario.ts";
import { type ChaosTarget, expectedLayout, type Layout, regionNames } from "../target/target.ts";
import { kindOf } from "../workloads/probe-kinds.ts";
import { FIELDS } from "./fields.ts";
import { randomSteps } from "./generate.ts";
import type { Plan } from "./plan.ts";
import { nameOf, type PlannedStep, timelineOf } from "./steps.ts";

/** The plan with the cluster's shape and with its random faults drawn. Throws if it cannot run there. */
export function fitPlan(plan: Plan, layout: Layout): Plan {
  const differences = shapeDifferences(plan.cluster, layout.shape);
  if (differences.length > 0) throw new Error(`the cluster does not match the scenario: ${differences.join("; ")}`);
  const regions = regionNames(layout.processes);
  for (const job of plan.jobs) {
    for (const region of regionsOf(job, regions))
      inContext({}, `job ${job.ID}`, () => requireKnown("region", region, regions));
  }
  for (const it of plan.probes) inContext(it, `probe "${it.name}"`, () => requireKnown("region", it.region, regions));
  for (const it of plan.checks) inContext(it, "check", () => requireKnown("region", it.region, regions));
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
  for (const check of checks) inContext(check, "check", () => requireKnown("job", check.job, ids));
  for (const it of probes) inContext(it, `probe "${it.name}"`, () => kindOf(it).checkJobs?.(it, jobs));
}

/** How a cluster differs from what a scenario asks for: `servers is 2, not 3`. */
export function shapeDifferences(wanted: ClusterShape, actual: ClusterShape): string[] {
  return Object.entries(FIELDS.cluster).flatMap(([name, [property]]) => {
    const [want, have = false] = [wanted[property], actual[property]];
    const isAny = want === undefined || (property === "httpPort" && want === 0);
    return isAny || String(want) === String(have) ? [] : `${name} is ${have === false ? "not set" : have}, not ${want}`;
  });
}

/** Follows the processes' states through the steps, to reject for example a `wipe` of what is still running. */
function rehearse(steps: readonly PlannedStep[], layout: Layout): void {
  let changes: readonly { step?: PlannedStep; id: string; state: ProcessState }[] = layout.processes;
  const stateOf = (id: string): ProcessState => changes.findLast((it) => it.id === id)?.state ?? "running";
  let isPredictable = true;
  for (const event of timelineOf(steps)) {
    if (event.kind === "undo") changes = changes.filter(({ step }) => step !== event.step);
    if (event.kind !== "apply") continue;
    const { step } = event;
    const operation = step.do;
    // A function may have done anything to the processes.
    isPredictable &&= operation !== undefined;
    if (operation === undefined) continue;
    inContext(step, `step "${nameOf(step)}"`, () => {
      const { states = [], leavesState: state, needsContainers } = OPERATIONS[operation.kind];
      if (needsContainers && !layout.shape.docker)
        throw new Error(`${operation.kind} requires a cluster in containers (-docker)`);
      const named = processesTargeted(layout.processes, operation).map(({ id }) => ({ id, state: stateOf(id) }));
      const [hit, [other]] = splitByState(named, operation);
      if (other !== undefined && isPredictable)
        throw new Error(`${other.id} will be ${other.state} at that point, and must be ${states.join(" or ")}`);
      if (state === "running") changes = changes.filter((it) => !hit.some(({ id }) => id === it.id));
      else if (state !== undefined) changes = [...changes, ...hit.map(({ id }) => ({ step, id, state }))];
    });
  }
}

type Cluster = Pick<ChaosTarget, "parts" | "faults" | "containers">;

/** Why a run may pass without having tested what its author meant to test. */
export function caveatsOf(plan: Plan, cluster: Cluster): string[] {
  const earlier = cluster.faults.map(({ operation }) => formatOperation(operation)).join(", ");
  return [
    earlier !== "" && `These faults were active before the run, and are not part of its scenario: ${earlier}.`,
    plan.probes.length === 0 && "The run has no probe, so it says nothing about any service.",
    plan.steps.length === 0 ? "The run has no fault." : sparedTasks(plan, cluster),
  ].filter((it) => it !== false);
}

function sparedTasks({ jobs, probes, steps }: Plan, cluster: Cluster): string | false {
  if (probes.every((probe) => kindOf(probe).runsUserCode)) return false;
  const all = regionNames(cluster.parts);
  const homes = [...new Set(jobs.flatMap((job) => regionsOf(job, all)))];
  const hit = steps.flatMap((step) => (step.do === undefined ? all : regionsLosingTasks(step.do, cluster)));
  if (hit.length === 0)
    return "No fault affects running tasks. To test losing them, `crash` or `freeze` a region or node.";
  const isMissed = homes.length > 0 && !homes.some((region) => hit.includes(region));
  return isMissed && `The jobs run in ${homes.join(", ")}, where no fault affects running tasks.`;
}

function regionsLosingTasks(operation: Operation, cluster: Cluster): string[] {
  const { scope, reachesTasks } = OPERATIONS[operation.kind];
  // In containers, a fault of a node agent also hits the tasks in its container.
  const mayReachTasks = cluster.containers === undefined ? reachesTasks : scope === "processes";
  const targeted = mayReachTasks || scope === "region" ? processesTargeted(cluster.parts, operation) : [];
  return targeted.filter(({ role }) => role === "client").map(({ region }) => region);
}
