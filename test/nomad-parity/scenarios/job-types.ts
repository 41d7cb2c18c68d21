// Nomad's command runs, updates and stops a job of every type on two nodes, directly and through another region.
import { setTimeout } from "node:timers/promises";
import type { Json } from "../../support/api.ts";
import { type JobParts, jobFile, QUICK_UPDATE } from "../job-file.ts";
import type { Scenario, Scenarios } from "../scenario.ts";
import type { RegionName } from "../systems.ts";

interface JobType extends JobParts {
  /** The subcommand that starts an instance. */
  readonly launch?: string;
}

const ON_BOTH_NODES = "count = 2\nconstraint { distinct_hosts = true }";
const BATCH = { type: "batch", group: ON_BOTH_NODES };

const TYPES: Readonly<Record<string, JobType>> = {
  service: { type: "service", job: QUICK_UPDATE, group: ON_BOTH_NODES },
  system: { type: "system", job: QUICK_UPDATE },
  batch: BATCH,
  sysbatch: { type: "sysbatch" },
  periodic: { ...BATCH, job: 'periodic { crons = ["0 0 1 1 * 2099"] }', launch: "periodic force" },
  parameterized: { ...BATCH, job: "parameterized {}", launch: "dispatch" },
};

function lifeCycle({ launch, ...parts }: JobType, via: RegionName): Scenario {
  const lasts = parts.type === "service" || parts.type === "system";
  const script = `echo $RELEASE in $NOMAD_REGION${lasts ? "; exec sleep 600" : ""}`;
  const region = via === "east" ? "" : "-region east";
  return async (s) => {
    for (const [n, release] of ["first", "second"].entries()) {
      const stdin = jobFile({ ...parts, script, task: `env { RELEASE = "${release}" }` });
      await s.command(`job run ${region} -`, { via, stdin });
      if (launch !== undefined) await s.command(`job ${launch} ${region} app`, { via });
      const all = await s.allocations(lasts ? { complete: 2 * n, running: 2 } : { complete: 2 * n + 2 });
      for (const { ID, NodeName, JobID, JobVersion, DeploymentStatus } of all.slice(-2)) {
        const output = await s.file(ID, "alloc/logs/main.stdout.0");
        s.observe(`${release} on ${NodeName}`, { JobID, JobVersion, healthy: DeploymentStatus?.Healthy, output });
      }
      // A periodic launch is named after its second, so two within one second would be the same job.
      if (launch === "periodic force") await setTimeout(1000);
    }
    const deployments: Json[] = await s.api("GET", "/v1/job/app/deployments");
    s.observe("deployments", deployments.map((it) => `version ${it.JobVersion} ${it.Status}`).sort());
    await s.command(`job stop ${region} -yes app`, { via });
    await s.allocations({ complete: 4 });
    const { Stop, Version } = await s.until("/v1/job/app", ({ Status }) => Status === "dead");
    s.observe("stopped", { Stop, Version });
  };
}

export const scenarios: Scenarios = Object.fromEntries(
  Object.entries(TYPES).flatMap(([name, type]) => [
    [`${name}-job`, lifeCycle(type, "east")],
    [`${name}-job-forwarded`, lifeCycle(type, "west")],
  ]),
);
