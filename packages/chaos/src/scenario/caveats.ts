// Why a run may pass without having tested what its author meant to test.
import { formatOperation, OPERATIONS, type Operation } from "@steppe/cluster";
import { regionsOf } from "../schema/job.ts";
import { regionNames, targetsOf } from "../target/layout.ts";
import type { ChaosTarget } from "../target/target.ts";
import type { Plan } from "./plan.ts";

type Setting = Pick<ChaosTarget, "parts" | "faults" | "containers">;

export function caveatsOf(plan: Plan, setting: Setting): string[] {
  const earlier = setting.faults.map(({ operation }) => formatOperation(operation)).join(", ");
  return [
    earlier !== "" && `These faults were active before the run, and are not part of its scenario: ${earlier}.`,
    plan.probes.length === 0 && "The run has no probe, so it says nothing about any service.",
    plan.steps.length === 0 ? "The run has no fault." : sparedTasks(plan, setting),
  ].filter((it) => it !== false);
}

function sparedTasks({ jobs, probes, steps }: Plan, setting: Setting): string | false {
  if (probes.every(({ service, url }) => (service ?? url) === undefined)) return false;
  const all = regionNames(setting);
  const homes = [...new Set(jobs.flatMap((job) => regionsOf(job, all)))];
  const hit = steps.flatMap((step) => (step.do === undefined ? all : regionsLosingTasks(step.do, setting)));
  if (hit.length === 0)
    return "No fault affects running tasks. To test losing them, `crash` or `freeze` a region or node.";
  const isMissed = homes.length > 0 && !homes.some((region) => hit.includes(region));
  return isMissed && `The jobs run in ${homes.join(", ")}, where no fault affects running tasks.`;
}

function regionsLosingTasks(operation: Operation, setting: Setting): string[] {
  const { scope, reachesTasks } = OPERATIONS[operation.kind];
  // A node's container takes the tasks inside it along.
  const mayReachTasks = setting.containers === undefined ? reachesTasks : scope === "processes";
  const parts = mayReachTasks || scope === "region" ? targetsOf(operation, setting) : [];
  return parts.filter(({ role }) => role === "client").map(({ region }) => region);
}
