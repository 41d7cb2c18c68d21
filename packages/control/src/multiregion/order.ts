// Queued writes and copies of multiregion jobs travel separately. These keep them in order where they concern one thing.
import { SteppeError } from "@steppe/model";
import type { OwedCopies, QueuedWrite } from "@steppe/proto";
import { isOver, type StateView } from "@steppe/state";
import { handOut } from "./hand-out.ts";
import type { RouteTo } from "./needs.ts";
import { isRefusal } from "./refusals.ts";

export type WriteTarget = Pick<QueuedWrite, "Region" | "Method" | "Subject">;

type Queue = Pick<StateView, "queuedWrites">;

const COPY_TIMEOUT_MS = 2_500;

/** The queued writes that a region has not answered yet, oldest first. */
export function pendingWrites({ queuedWrites }: Queue, region: string): QueuedWrite[] {
  return [...queuedWrites.values()].flatMap(({ Queued }) =>
    Queued?.Region === region && !isOver(Queued) ? Queued : [],
  );
}

/** Those that concern the same job, node or other object. Namespaces are ignored: waiting needlessly is harmless. */
export function pendingWritesOn(view: Queue, target: WriteTarget): QueuedWrite[] {
  const names = target.Subject.split(", ");
  return pendingWrites(view, target.Region).filter(
    (it) => serviceOf(it) === serviceOf(target) && it.Subject.split(", ").some((name) => names.includes(name)),
  );
}

/** Whether an older queued write on the same job would undo this copy if it arrived second. */
export function isBehindQueuedWrite(view: Queue, { JobID, Rollout }: OwedCopies, Region: string): boolean {
  const writes = pendingWritesOn(view, { Region, Method: "jobs.takeCopy", Subject: JobID });
  return writes.some(({ CreateTime }) => CreateTime < Rollout);
}

/** Delivers the copies that would undo a write on a job if they arrived second. Rejects if the write has to wait. */
export async function deliverEarlierCopies(
  { owed }: Pick<StateView, "owed">,
  write: WriteTarget & { readonly CreateTime?: number },
  route: RouteTo,
): Promise<void> {
  if (serviceOf(write) !== "jobs") return;
  const { Region, Subject, CreateTime = Number.POSITIVE_INFINITY } = write;
  for (const copy of owed.byJob.values()) {
    if (copy.JobID !== Subject || copy.Rollout > CreateTime || !copy.Regions.includes(Region)) continue;
    await handOut(copy, Region, route, COPY_TIMEOUT_MS).catch((cause: unknown) => {
      // Whatever became of the copy, the write itself was not sent.
      if (!isRefusal(cause)) throw new SteppeError("no-path-to-region", "No path to region", { cause });
    });
  }
}

function serviceOf({ Method }: WriteTarget): string {
  return Method.slice(0, Method.indexOf("."));
}
