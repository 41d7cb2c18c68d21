import { type OwedCopies, WriteOptions } from "@steppe/proto";
import type { RouteTo } from "./needs.ts";

export type CopyKey = Pick<OwedCopies, "Namespace" | "JobID" | "Rollout">;

export function copyRequestId({ Namespace, JobID, Rollout }: CopyKey): string {
  return `rollout/${Namespace}/${JobID}/${Rollout}`;
}

/**
 * Gives a region what it is owed of a job. The request ID is that of the registration and not of the
 * attempt, and a region that has this one or a later one changes nothing: so it may be given any number
 * of times, by anybody. Rejects as a call to that region does.
 */
export async function handOut(owed: OwedCopies, region: string, route: RouteTo, timeoutMs: number): Promise<void> {
  const Write = WriteOptions.create({ Region: region, Namespace: owed.Namespace, RequestID: copyRequestId(owed) });
  const call = { signal: new AbortController().signal, timeoutMs };
  await route(region).jobs.takeCopy({ Write, Owed: owed }, call);
}
