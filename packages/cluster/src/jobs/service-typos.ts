// Tests poll a service until its job runs, so an unknown name must give an empty list. A likely typo also gets a warning.
import { didYouMean } from "@steppe/model/did-you-mean";
import { readRegion } from "./servers.ts";
import type { JobTarget } from "./target.ts";

interface Lookup {
  readonly name: string;
  readonly namespace: string;
  readonly regions: readonly string[];
}

export class ServiceTypos {
  /** The services that are known to exist, or have had their warning. */
  readonly #settled = new Set<string>();

  /** Never rejects: a region that does not respond may have the service. */
  async check(target: JobTarget, lookup: Lookup, hasInstances: boolean): Promise<void> {
    const { name, namespace, regions } = lookup;
    const key = `${namespace}/${name}`;
    if (hasInstances) this.#settled.add(key);
    if (this.#settled.has(key)) return;
    try {
      const hint = didYouMean(name, await registeredNames(target, lookup));
      if (hint === "") return;
      const isDeclared = (await declaredNames(target, lookup)).some((it) => mayBecome(it, name));
      if (this.#settled.has(key)) return;
      this.#settled.add(key);
      // Not in `cluster.warnings`, which tests may expect to be empty.
      if (!isDeclared)
        process.emitWarning(`No job in ${regions.join(" or ")} has the service "${name}"${hint}`, "SteppeWarning");
    } catch {}
  }
}

async function registeredNames(target: JobTarget, { namespace, regions }: Lookup): Promise<string[]> {
  const lists = await Promise.all(
    regions.map((region) => readRegion(target, region, "GET /v1/services", { namespace, stale: true })),
  );
  return lists.flat().flatMap(({ Services }) => Services.map(({ ServiceName }) => ServiceName));
}

/** Also those of jobs that are starting or stopped. */
async function declaredNames(target: JobTarget, { namespace, regions }: Lookup): Promise<string[]> {
  const read = { namespace, stale: true };
  const inRegion = async (region: string): Promise<string[]> => {
    const names: string[] = [];
    for (const { ID: id } of await readRegion(target, region, "GET /v1/jobs", read)) {
      const groups = (await readRegion(target, region, "GET /v1/job/{id}", { ...read, id })).TaskGroups ?? [];
      const owners = groups.flatMap((group) => [group, ...(group.Tasks ?? [])]);
      names.push(...owners.flatMap(({ Services }) => Services ?? []).map(({ Name }) => Name));
    }
    return names;
  };
  return (await Promise.all(regions.map(inRegion))).flat();
}

/** A node interpolates `${…}` in the name. */
function mayBecome(declared: string, name: string): boolean {
  const [fixed = "", interpolated] = declared.split("${");
  return interpolated === undefined ? declared === name : name.startsWith(fixed);
}
