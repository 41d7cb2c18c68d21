// The cross-region checks for registering a singleton, and the procedure for changing its voters.

import { isFounded, isUnreachable } from "@steppe/federation";
import { MILLISECOND, quote, regionsOf, SteppeError, singletonPolicyOf } from "@steppe/model";
import { didYouMean } from "@steppe/model/did-you-mean";
import { commandText } from "@steppe/model/text";
import { Ballot, type Job, RegionReportRequest, type SingletonReport, VoteRequest } from "@steppe/proto";
import { isSingleton, type JobKey, jobKey, sameVoters } from "@steppe/state";
import type { WriteCall } from "../calls.ts";
import type { Region } from "../region.ts";

const ASK_TIMEOUT_MS = 2_000;
/** A NATS election round takes up to 9 s. The other 3 s allow for the lease renewals before and after it. */
const LOG_ELECTION_MS = 12_000;

/**
 * Throws if a periodic singleton's lease could expire while its region has no leader. Between launches, the leader
 * renews that lease, so it must outlast an election in NATS, followed by an election among the servers.
 */
export function requireLongerThanElection(job: Job, leaderLeaseMs: number): void {
  const leastMs = LOG_ELECTION_MS + leaderLeaseMs;
  if (job.Periodic === undefined || (singletonPolicyOf(job)?.ttl ?? Infinity) >= leastMs * MILLISECOND) return;
  const why = `to outlast an election with the server.lease_ttl of region ${quote(job.Region)}`;
  throw rejection(`steppe_failover_after must be at least ${Math.ceil(leastMs / 1000)}s, ${why}`);
}

/**
 * Throws unless a singleton can run with its voters. Updating a singleton that is not stopped contacts no other region
 * if the same voters have granted a lease before.
 */
export async function prepareSingleton(job: Job, call: WriteCall, here: Region): Promise<void> {
  const { view, regions } = here;
  const policy = singletonPolicyOf(job);
  if (policy === undefined) return;
  const key = jobKey(job.Namespace, job.ID);
  const Voters = [...policy.voters];
  const stored = view.jobs.byKey.get(key)?.job;
  const wasFounded = isFounded(policy, [here.singletons.report(key)]);
  // Never skip the checks for a stopped job: another region may have begun to change the job's voters, and been
  // interrupted.
  if (wasFounded && stored !== undefined && !stored.Stop && isSingleton(view, stored)) return;
  const unknown = Voters.find((name) => !regions.known().includes(name));
  if (unknown !== undefined && !wasFounded)
    throw rejection(`no region ${quote(unknown)} is known${didYouMean(unknown, regions.known())}`);

  const reports = await singletonReports(key, Voters, call, here);
  const former = new Set(
    [...reports.values()].flatMap((it) => (isOf(it, Voters) ? [] : (it.Vote?.Ballot?.Voters ?? []))),
  );
  const leaving = [...former].filter((name) => !Voters.includes(name) && regions.known().includes(name));
  for (const [name, report] of await singletonReports(key, leaving, call, here)) reports.set(name, report);
  const silent = [...Voters, ...leaving].find((name) => !reports.has(name));
  if (silent !== undefined && former.size > 0) throw votersChange(former, `region ${quote(silent)} does not respond`);
  if (silent !== undefined && !wasFounded)
    throw rejection(`its first lease needs all voters, and region ${quote(silent)} does not respond`);
  for (const [name, { Job: kind, OldNodes }] of reports) {
    if (kind === "ordinary")
      throw rejection(
        `region ${quote(name)} runs a job of this ID that is not one: stop it with \`${commandText("job stop", { global: true, region: name, namespace: job.Namespace }, job.ID)}\`, and wait until its tasks have ended`,
      );
    if (OldNodes && regionsOf(job).includes(name))
      throw rejection(`no node of region ${quote(name)} has a driver that can enforce a lease`);
    if (kind === "singleton" && former.size > 0)
      throw votersChange(former, `it is not stopped in region ${quote(name)}`);
  }
  if (former.size > 0) await changeVoters(Ballot.create({ Key: key, Voters }), former, [...reports.keys()], call, here);
}

/**
 * Sends the new voter set to each region. Once a majority of the former voters have accepted it, the former voter set
 * can no longer grant a lease.
 */
async function changeVoters(
  ballot: Ballot,
  former: ReadonlySet<string>,
  names: readonly string[],
  { signal }: WriteCall,
  here: Region,
): Promise<void> {
  if (names.filter((name) => former.has(name)).length * 2 <= former.size)
    throw votersChange(former, "most of those regions have been removed; register the job under another ID");
  const request = VoteRequest.create({ Ballot: ballot });
  for (const name of names) {
    const brief = { signal, timeoutMs: ASK_TIMEOUT_MS };
    const { Rejection } = await (name === here.config.region
      ? here.singletons.voter.cast(request, brief)
      : here.asServer(name).federation.vote(request, brief));
    if (Rejection !== "") throw votersChange(former, Rejection);
  }
}

/**
 * Fetches each region's report on the singleton (its vote, its lease, and whether it could run the job), skipping
 * unreachable regions.
 */
export async function singletonReports(
  key: JobKey,
  names: readonly string[],
  { signal }: WriteCall,
  here: Region,
): Promise<Map<string, SingletonReport>> {
  const { config, view, singletons } = here;
  const request = RegionReportRequest.create({ Singletons: [key] });
  const fetch = (via: string, RelayTo: string) =>
    here.asServer(via).federation.report({ ...request, RelayTo }, { signal, timeoutMs: ASK_TIMEOUT_MS });
  const isCut = (name: string) => view.regions.get(name)?.Unreachable ?? false;
  // If the direct link is broken, a third region relays the report, as when the leader polls the other regions.
  const reportOf = async (name: string) => {
    if (!isCut(name)) return await fetch(name, "").catch(undefinedIfUnreachable);
    const relays = here.regions.known().filter((it) => it === name || (it !== config.region && !isCut(it)));
    return await Promise.any(relays.map((via) => fetch(via, via === name ? "" : name))).catch(() => undefined);
  };
  const ask = async (name: string): Promise<[string, SingletonReport][]> => {
    const reports = name === config.region ? [singletons.report(key)] : (await reportOf(name))?.Singletons;
    return (reports ?? []).map((it) => [name, it]);
  };
  return new Map((await Promise.all(names.map(ask))).flat());
}

function undefinedIfUnreachable(error: unknown): undefined {
  if (isUnreachable(error)) return undefined;
  throw rejection(`another region rejects the request for its report: ${(error as Error).message}`);
}

function isOf({ Vote }: SingletonReport, Voters: readonly string[]): boolean {
  return Vote?.Ballot === undefined || sameVoters(Vote.Ballot, { Voters });
}

function rejection(reason: string): SteppeError {
  return new SteppeError("refused", `the job cannot run as a singleton: ${reason}`);
}

/**
 * Voters change only while the job is stopped. Under a running lease, that would need joint consensus, and a way to
 * finish a change whose holder died halfway. While the lease is free, it is enough that the former voters take the new
 * set, and so reject the old one.
 */
function votersChange(former: ReadonlySet<string>, problem: string): SteppeError {
  const rule = "can change only after a global stop, once its tasks have ended";
  return new SteppeError("refused", `the singleton's voters (${[...former].join(", ")}) ${rule}: ${problem}`);
}
