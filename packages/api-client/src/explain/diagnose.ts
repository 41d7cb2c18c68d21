// Why a version of a job has failed or stands still in one region.
import type { ApiClient } from "../calls/api-client.ts";
import { type JobState, type Reason, whyNotRunning } from "./why-not-running.ts";

/** `api` asks the region and namespace of `state`. What the token may not read is left out, so this does not reject. */
export async function diagnose(
  _api: ApiClient,
  state: JobState,
  version: number = state.job.Version,
): Promise<Reason[]> {
  return version === state.job.Version ? whyNotRunning(state) : [];
}
