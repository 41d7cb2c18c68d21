// The Compose services of a cluster, by the names that a scenario uses for them.
import { type ComposeContainer, type ComposeService, containerProblem, servicesNamed } from "@steppe/cluster";
import { type ChaosTarget, regionOf } from "./target.ts";

/** In place of the region of a service that is outside all faults. */
export const NO_REGION = "no region";

/** `db` of `db/health`, `db?full` or `db|passing`. */
export function serviceNameIn(text: string): string {
  return text.split(/[/?|]/, 1)[0] ?? text;
}

/** Empty for a service of a job. */
export function composeServicesNamed({ composeServices = [] }: ChaosTarget, name: string): ComposeService[] {
  return servicesNamed(composeServices, name);
}

export interface ComposeInstance extends ComposeContainer {
  readonly region: string;
}

/** In the order of their names. Those that a fault has taken down are among them, unless only `passing` ones count. */
export async function composeInstances(target: ChaosTarget, name: string, passing = false): Promise<ComposeInstance[]> {
  const services = composeServicesNamed(target, name).map((it) => it.name);
  if (services.length === 0) return [];
  return ((await target.composeContainers?.()) ?? [])
    .filter((it) => services.includes(it.service) && !(passing && containerProblem(it)))
    .map((it) => ({ ...it, region: it.machine === undefined ? NO_REGION : regionOf(it.machine) }));
}
