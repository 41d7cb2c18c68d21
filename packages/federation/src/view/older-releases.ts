// The report of a region on the release of commit 3dc1b24a lacks progress and registrations, and earlier releases have
// no report at all. This file fetches the same facts with the calls that those releases have.
import type { Call } from "@steppe/model";
import {
  type Deployment,
  QueryOptions,
  type RegionReport,
  type RegionReportRequest,
  type RolloutHold,
  RolloutProgress,
} from "@steppe/proto";
import type { JobKey } from "@steppe/state";
import type { RouteTo } from "../context.ts";

type Services = ReturnType<RouteTo>;

export async function completeOlderReport(
  services: Services,
  { Rollouts, RegistrationsDigest: Digest }: RegionReportRequest,
  call: Call,
): Promise<Pick<RegionReport, "Progress" | "Registrations">> {
  const [Progress, Registrations] = await Promise.all([
    fetchProgress(services, Rollouts, call),
    // A region rejects this call until it has raised its log version.
    Digest === undefined
      ? undefined
      : services.federation.rollouts({ Query: undefined, Digest }, call).catch(() => undefined),
  ]);
  return { Progress, Registrations };
}

async function fetchProgress({ jobs }: Services, keys: readonly JobKey[], call: Call): Promise<RolloutProgress[]> {
  const [first, ...rest] = keys;
  if (first === undefined) return [];
  const fetch = async (Key: JobKey, Others: JobKey[]) => {
    const [Namespace = "", ...id] = Key.split("/");
    const response = await jobs.rollout(
      { Query: QueryOptions.create({ Namespace }), JobID: id.join("/"), Others },
      call,
    );
    return [RolloutProgress.create({ ...response, Key }), ...response.Others];
  };
  const all = await fetch(first, rest);
  // Releases before 3dc1b24a ignore `Others`, and need one request per job.
  return all.length === keys.length ? all : [...all, ...(await Promise.all(rest.map((key) => fetch(key, [])))).flat()];
}

/**
 * The descriptions of held deployments, as release 0.2.0 wrote them. They are a stored format, so do not update them to
 * later wording.
 */
const OLDER_HOLDS = [
  ["lost", /region "([^"]+)" was lost during its turn/g],
  ["failed", /it has failed in region "([^"]+)"/g],
  ["reverted", /region "([^"]+)" has reverted it/g],
] as const;

/** Below log version 14, the reasons why a deployment is held are stored only in its description. */
export function holdsOfOlderLog({ Status, StatusDescription }: Deployment): RolloutHold[] {
  return (Status === "pending" ? OLDER_HOLDS : []).flatMap(([Reason, pattern]) =>
    [...StatusDescription.matchAll(pattern)].map(([, Region = ""]) => ({ Region, Reason })),
  );
}
