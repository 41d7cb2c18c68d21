import { SteppeError, singletonPolicyOf } from "@steppe/model";
import { type JobRegisterResponse, type OwedCopies, RegionReportRequest, WriteOptions } from "@steppe/proto";
import { logSupports } from "@steppe/state";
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
  if (job.Job !== undefined && singletonPolicyOf(job.Job) !== undefined) {
    // An older release would run a singleton as an ordinary job, at the same time as the lease holder.
    const { LogVersion } = await route(region).federation.report(RegionReportRequest.create(), call);
    if (!logSupports(LogVersion, "singleton"))
      throw new SteppeError("refused", "a singleton needs a region that is upgraded");
  }
  return await route(region).jobs.takeCopy({ Write, Owed: job }, call);
}
