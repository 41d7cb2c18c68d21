import { failoverPolicyOf, singletonPolicyOf } from "@steppe/model";
import type { Job, TaskGroup } from "@steppe/proto";
import { type JobKey, jobKey } from "./changes.ts";
import { logSupports } from "./log-version.ts";
import type { StateView } from "./view.ts";

/** Whether the job has a failover policy or is a singleton service, and the region's log version supports that. */
export function failsOver(view: Pick<StateView, "logVersion">, job: Job): boolean {
  if (logSupports(view.logVersion, "failover") && failoverPolicyOf(job) !== undefined) return true;
  return isSingleton(view, job) && job.Type === "service";
}

/** Whether the job, or its periodic parent, runs only under a lease. Older releases ignored the singleton meta keys. */
export function isSingleton({ logVersion }: Pick<StateView, "logVersion">, job: Job): boolean {
  return logSupports(logVersion, "singleton") && singletonPolicyOf(job) !== undefined;
}

/** The singleton under whose lease a job runs: itself, or the periodic job that launched it. */
export function leaseKeyOf({ Namespace, ID, ParentID }: Job): JobKey {
  return jobKey(Namespace, ParentID || ID);
}

type CountsView = Pick<StateView, "failovers" | "singletons" | "logVersion">;

/** A group's count in this region, adjusted for instances that failover has moved from or to other regions. */
export function wantedCount(view: CountsView, job: Job, group: TaskGroup): number {
  const { failovers, singletons } = view;
  if (isSingleton(view, job)) return singletons.get(leaseKeyOf(job))?.Status === "held" ? (group.Count ?? 1) : 0;
  const decision = failovers.size === 0 ? undefined : failovers.get(jobKey(job.Namespace, job.ID));
  const extra = decision?.Extra.find(({ Name }) => Name === group.Name)?.Count ?? 0;
  return Math.max(0, (group.Count ?? 1) + extra);
}
