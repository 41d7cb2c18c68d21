// Queued writes (writes stored for an unreachable region until it returns) and registrations of multiregion jobs are
// delivered separately. These functions keep the two kinds in order for each object.
import { SteppeError } from "@steppe/model";
import type { OwedCopies, QueuedWrite } from "@steppe/proto";
import { isOver, type StateView } from "@steppe/state";
import type { RouteTo } from "../context.ts";
import { isRejection } from "./rejections.ts";
import { sendJob } from "./send-job.ts";

export type WriteTarget = Pick<QueuedWrite, "Region" | "Method" | "Subject">;

type Queue = Pick<StateView, "queuedWrites">;

const SEND_TIMEOUT_MS = 2_500;

/** The writes that are queued here for `region`, and that it has not responded to yet, oldest first. */
export function pendingWrites({ queuedWrites }: Queue, region: string): QueuedWrite[] {
  return [...queuedWrites.values()].flatMap(({ Queued }) =>
    Queued?.Region === region && !isOver(Queued) ? Queued : [],
  );
}

/** Pending writes to the same job, node or other object. Namespaces are ignored, since a needless wait is harmless. */
export function pendingWritesOn(view: Queue, target: WriteTarget): QueuedWrite[] {
  const names = target.Subject.split(", ");
  return pendingWrites(view, target.Region).filter(
    (it) => serviceOf(it) === serviceOf(target) && it.Subject.split(", ").some((name) => names.includes(name)),
  );
}

/** Whether an older write to the same job is queued for `Region`. Arriving second, it would undo this registration. */
export function isBehindQueuedWrite(view: Queue, { JobID, Rollout }: OwedCopies, Region: string): boolean {
  const writes = pendingWritesOn(view, { Region, Method: "jobs.takeCopy", Subject: JobID });
  return writes.some(({ CreateTime }) => CreateTime < Rollout);
}

/**
 * Before `write` is sent to another region, delivers the earlier registrations of its job that the region lacks, which
 * would undo `write` if they arrived after it. Rejects if `write` must wait.
 */
export async function deliverEarlierJobs(
  { owed }: Pick<StateView, "owed">,
  write: WriteTarget & { readonly CreateTime?: number },
  route: RouteTo,
): Promise<void> {
  if (serviceOf(write) !== "jobs") return;
  const { Region, Subject, CreateTime = Number.POSITIVE_INFINITY } = write;
  for (const job of owed.byJob.values()) {
    if (job.JobID !== Subject || job.Rollout > CreateTime || !job.Regions.includes(Region)) continue;
    await sendJob(job, Region, route, SEND_TIMEOUT_MS).catch((cause: unknown) => {
      // The registration's outcome may be unknown, but `write` itself was not sent, so report it as not delivered.
      if (!isRejection(cause)) throw new SteppeError("no-path-to-region", "No path to region", { cause });
    });
  }
}

function serviceOf({ Method }: WriteTarget): string {
  return Method.slice(0, Method.indexOf("."));
}
