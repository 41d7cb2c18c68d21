import { signal } from "@preact/signals";
import { cannotSchedule, type HeardWorker } from "@steppe/api-client";
import { quietApi } from "./request.ts";
import { useLoaded } from "./use-loaded.ts";

const POLL_MS = 2000;
const ANSWER_TIMEOUT_MS = 3000;

/** Why each region cannot schedule, and the remedy. One that does not answer has no known problem. */
export const schedulingProblems = signal<ReadonlyMap<string, string>>(new Map());

/** The workers that each region's leader has heard. */
export const heardWorkers = signal<ReadonlyMap<string, readonly HeardWorker[]>>(new Map());

/** Keeps `schedulingProblems` and `heardWorkers` current. */
export function useSchedulingProblems(): void {
  useLoaded("scheduling", refresh, { everyMs: POLL_MS });
}

async function refresh(over: AbortSignal): Promise<void> {
  const limited = () => AbortSignal.any([over, AbortSignal.timeout(ANSWER_TIMEOUT_MS)]);
  const names = await quietApi.call("GET /v1/regions", { signal: limited() }).catch(() => []);
  const found = new Map<string, string>();
  const heard = new Map<string, readonly HeardWorker[]>();
  // One at a time: regions that hang must not take up the browser's six connections.
  for (const region of names) {
    const status = await quietApi
      .call("GET /v1/status/scheduling", { region, signal: limited() })
      .catch(() => undefined);
    const problem = status && cannotSchedule(status);
    if (problem !== undefined) found.set(region, problem);
    heard.set(region, status?.Workers ?? []);
  }
  heardWorkers.value = heard;
  if (found.size > 0 || schedulingProblems.value.size > 0) schedulingProblems.value = found;
}
