// The values that a run keeps out of its output and its report.
import { containerSecrets, declaredSecrets, secretsOfJob, secretsOfVariables } from "@steppe/cluster";
import type { Plan } from "../scenario/plan.ts";
import { type ChaosTarget, regionNames } from "../target/target.ts";

/** Without a target, those that are known before the cluster starts. */
export async function secretsOf(plan: Plan, target?: ChaosTarget): Promise<string[]> {
  const containers = (target?.networkName && (await target.composeContainers?.())) || [];
  const secrets = [
    ...declaredSecrets(plan.project),
    ...(await containerSecrets(containers.map(({ name }) => name))),
    ...secretsOfJob(plan.jobs),
    // Commands and tasks inherit these, and in CI they hold its credentials.
    ...secretsOfVariables(process.env),
  ];
  // A replay and a search need these names, and a gap in their place would only show that the name is the password.
  const named = [...(target?.composeServices ?? plan.project?.services ?? []), ...plan.workloads];
  const names = [
    ...named.map(({ name }) => name),
    ...plan.jobs.map(({ ID }) => ID),
    ...regionNames(target?.parts ?? []),
  ];
  return [...secrets.filter((it) => !names.includes(it)), ...(target?.token === undefined ? [] : [target.token])];
}
