import { type JobRegisterResponse, type OwedCopies, WriteOptions } from "@steppe/proto";
import type { RouteTo } from "../context.ts";

export const SEND_TIMEOUT_MS = 5_000;

/** Identifies one registration or global stop of a multiregion job. */
export type RegistrationKey = Pick<OwedCopies, "Namespace" | "JobID" | "Rollout">;

export function requestIdOf({ Namespace, JobID, Rollout }: RegistrationKey): string {
  return `rollout/${Namespace}/${JobID}/${Rollout}`;
}

/**
 * Sends a registration or global stop to a region. It is idempotent: the request ID names the registration and not the
 * attempt, and a region that has this registration or a later one changes nothing.
 */
export async function sendJob(
  job: OwedCopies,
  region: string,
  route: RouteTo,
  timeoutMs: number = SEND_TIMEOUT_MS,
): Promise<JobRegisterResponse> {
  const { Namespace, Traceparent } = job;
  const Write = WriteOptions.create({ Region: region, Namespace, RequestID: requestIdOf(job), Traceparent });
  const call = { signal: new AbortController().signal, timeoutMs };
  return await route(region).jobs.takeCopy({ Write, Owed: job }, call);
}
