import { OwedCopies } from "@steppe/proto";
import { type JobKey, jobKey } from "../changes.ts";
import { DigestedMap } from "./digested-map.ts";

/** The outbox of multiregion jobs: registrations and stops yet to reach other regions. Rows never change in place. */
export class OutboxTable {
  readonly byJob: DigestedMap<OwedCopies, JobKey> = new DigestedMap(OwedCopies);

  get(namespace: string, jobId: string): OwedCopies | undefined {
    return this.byJob.get(jobKey(namespace, jobId));
  }

  /** Replaces the job's outbox entry, or deletes it if no region is left to deliver to. */
  put(entry: OwedCopies): void {
    const key = jobKey(entry.Namespace, entry.JobID);
    if (entry.Regions.length === 0) this.byJob.delete(key);
    else this.byJob.set(key, entry);
  }
}
