// Regions poll each other for a `RegionReport`. On the release of commit 3dc1b24a, the report lacks the progress of
// rollouts and the multiregion job registrations, and earlier releases have no report at all. This file fetches the
// same facts with the calls that those releases have.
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
    // A region rejects this call during an upgrade, while its log still has an older format.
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
 * The status descriptions of deployments that a problem in another region keeps pending, as release 0.2.0 wrote them.
 * They are a stored format, so do not update them to later wording.
 */
const OLDER_HOLDS = [
  ["lost", /region "([^"]+)" was lost during its turn/g],
  ["failed", /it has failed in region "([^"]+)"/g],
  ["reverted", /region "([^"]+)" has reverted it/g],
] as const;

/** Why other regions keep a deployment pending, parsed from its description: log formats before 14 store no more. */
export function holdsOfOlderLog({ Status, StatusDescription }: Deployment): RolloutHold[] {
  return (Status === "pending" ? OLDER_HOLDS : []).flatMap(([Reason, pattern]) =>
    [...StatusDescription.matchAll(pattern)].map(([, Region = ""]) => ({ Region, Reason })),
  );
}
