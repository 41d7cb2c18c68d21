// Services that a job offers to Consul. Where no Consul is configured the servers keep them themselves, as those of the
// provider `nomad`, so that they are found, and their checks are made.
import type { Job, Service } from "@steppe/proto";

/** Changes the job, and says so. Those with a sidecar proxy stay as they are: nothing stands in for that. */
export function takeOverServices(job: Job): string[] {
  const names = new Set<string>();
  for (const group of job.TaskGroups) {
    for (const service of [...group.Services, ...group.Tasks.flatMap((task) => task.Services)]) {
      if (!isForConsul(service)) continue;
      // Its cluster stays, by which it is known to have been asked of Consul: it may have more kinds of checks.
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
