// If Consul is not configured, a job's Consul services are switched to the provider `nomad`, so that they can still be
// discovered and their checks run.
import type { Job, Service } from "@steppe/proto";

/** Mutates the job and returns a warning. Skips Connect services, because nothing replaces their sidecar proxy. */
export function takeOverServices(job: Job): string[] {
  const names = new Set<string>();
  for (const group of job.TaskGroups) {
    for (const service of [...group.Services, ...group.Tasks.flatMap((task) => task.Services)]) {
      if (!isForConsul(service)) continue;
      // `Cluster` stays set: it marks a former Consul service, which may use kinds of checks that the provider `nomad`
      // otherwise rejects.
      service.Provider = "nomad";
      service.Namespace = job.Namespace;
      names.add(service.Name);
    }
  }
  if (names.size === 0) return [];
  return [
    `No Consul is configured: Steppe itself registers the services ${[...names].join(", ")} and runs their checks`,
  ];
}

function isForConsul({ Provider, Connect }: Service): boolean {
  return Provider === "consul" && Connect === undefined;
}
