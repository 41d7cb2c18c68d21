// Why a run may pass without having tested what its author meant to test.
import { formatOperation, OPERATIONS, type Operation, processesTargeted } from "@steppe/cluster";
import { regionsOf } from "../schema/job.ts";
import { regionNames } from "../target/layout.ts";
import type { ChaosTarget } from "../target/target.ts";
import { kindOf } from "../workloads/probe-kinds.ts";
import type { Plan } from "./plan.ts";

type Cluster = Pick<ChaosTarget, "parts" | "faults" | "containers">;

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
