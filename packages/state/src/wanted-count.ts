import { failoverPolicyOf, singletonPolicyOf } from "@steppe/model";
import type { Job, TaskGroup } from "@steppe/proto";
import { jobKey } from "./changes.ts";
import { FAILOVER_LOG_VERSION, SINGLETON_LOG_VERSION } from "./log-version.ts";
import type { StateView } from "./view.ts";

/** Whether the job asks for failover, and the region's log version lets `apply` treat it so. */
export function failsOver({ logVersion }: Pick<StateView, "logVersion">, job: Job): boolean {
  return logVersion >= FAILOVER_LOG_VERSION && failoverPolicyOf(job) !== undefined;
}

/** Whether the job, or the periodic job that launched it, runs only under a lease. Older releases ignored its meta. */
export function isSingleton({ logVersion }: Pick<StateView, "logVersion">, job: Job): boolean {
  return logVersion >= SINGLETON_LOG_VERSION && singletonPolicyOf(job) !== undefined;
}

/** A group's count in this region, with what it has taken over from others or handed to them. */
export function wantedCount({ failovers }: Pick<StateView, "failovers">, job: Job, group: TaskGroup): number {
  const decision = failovers.size === 0 ? undefined : failovers.get(jobKey(job.Namespace, job.ID));
  const extra = decision?.Extra.find(({ Name }) => Name === group.Name)?.Count ?? 0;
  return Math.max(0, (group.Count ?? 1) + extra);
}
