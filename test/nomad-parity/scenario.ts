import { readdirSync } from "node:fs";
import { join } from "node:path";
import { until } from "@steppe/runtime/internal";
import type { Json } from "../support/api.ts";
import { Session } from "./session.ts";
import type { System } from "./systems.ts";

export type Scenario = (session: Session) => Promise<void>;

/** By name. A name is also a namespace, so it has only letters, digits and dashes. */
export type Scenarios = Readonly<Record<string, Scenario>>;

/** The gate plays the other files, which cover the README's claims. */
const FOR_RELEASE = [
  "alloc-stop.ts",
  "filters.ts",
  "job-restart.ts",
  "locks.ts",
  "task-ends.ts",
  "vault.ts",
  "yaml.ts",
];

/** Every file in `scenarios/` exports its `scenarios`. Without a tier, returns those of all files. */
export async function loadScenarios(tier?: "gate" | "release"): Promise<[name: string, scenario: Scenario][]> {
  const folder = join(import.meta.dirname, "scenarios");
  const files: { scenarios: Scenarios }[] = await Promise.all(
    readdirSync(folder)
      .filter((it) => tier !== (FOR_RELEASE.includes(it) ? "gate" : "release"))
      .map((it) => import(join(folder, it))),
  );
  return files.flatMap(({ scenarios }) => Object.entries(scenarios));
}

/** Returns what the scenario observed, by label. */
export async function play(name: string, scenario: Scenario, system: System): Promise<Record<string, unknown>> {
  const session = new Session(system, name);
  try {
    await session.api("PUT", `/v1/namespace/${name}`, { Name: name });
    await scenario(session);
    await stopJobs(session);
  } catch (cause) {
    // The first error is the one to report.
    await stopJobs(session).catch(() => {});
    throw new Error(`on ${system.name}: ${cause}`, { cause });
  }
  return Object.fromEntries(session.observed);
}

async function stopJobs(session: Session): Promise<void> {
  const stop = (id: string) => session.api("DELETE", `/v1/job/${encodeURIComponent(id)}?global=true`);
  for (const { ID, Status } of await session.api("GET", "/v1/jobs")) if (Status !== "dead") await stop(ID);
  const isLive = ({ ClientStatus }: Json) => ClientStatus === "pending" || ClientStatus === "running";
  // Nomad can miss a stop that arrives just as an allocation becomes healthy. Steppe gets no second request.
  if (session.system.name === "Nomad") {
    await until("Nomad has stopped all allocations", async () => {
      const all: Json[] = await session.api("GET", "/v1/allocations");
      const missed = all.find((it) => isLive(it) && it.DesiredStatus === "run");
      if (missed === undefined) return true;
      const evaluations: Json[] = await session.api("GET", "/v1/evaluations");
      if (evaluations.every(({ Status }) => Status !== "pending")) await stop(missed.JobID);
      return false;
    });
  }
  await session.until("/v1/allocations", (all) => !all.some(isLive));
}
