// Which region holds the lease to run a singleton job and why, from the reports of the regions that respond. Pure.

import { majorityOf } from "@steppe/model/arithmetic";
import type { Ballot, SingletonReport, SingletonStatus, SingletonVoter } from "@steppe/proto";
import { sameLease, sameVoters } from "@steppe/state";
import { isPausedBy, newestBallot } from "../plan/holder.ts";

const ACQUIRING = "the next region is acquiring the lease";

type Reports = ReadonlyMap<string, SingletonReport>;

export function singletonStatusOf(voters: readonly string[], reports: Reports): SingletonStatus {
  const all = [...reports.values()];
  const madeUp = all.flatMap(({ Lease }) => Lease?.MadeUp ?? []);
  const missed = all
    .flatMap(({ Lease }) => Lease?.Missed ?? [])
    .filter((it) => it.UnstartedIn === 0 || !madeUp.includes(it.From));
  return {
    ...holderOf(voters, reports),
    Voters: voters.map((name) => voterOf(name, reports.get(name))),
    Missed: missed.sort((a, b) => a.From - b.From),
  };
}

function holderOf(voters: readonly string[], reports: Reports): Omit<SingletonStatus, "Voters" | "Missed"> {
  const votes = voters.flatMap((name) => reports.get(name) ?? []);
  const grants = (ballot: Ballot | undefined) =>
    votes.filter((it) => isGranting(it) && sameLease(it.Vote?.Ballot, ballot)).length;
  const [lease] = [...reports.values()]
    .flatMap(({ Lease }) => Lease ?? [])
    .sort((a, b) => (b.Ballot?.Epoch ?? 0) - (a.Ballot?.Epoch ?? 0));
  const ballot = newestBallot(votes);
  const isElsewhere = ballot !== undefined && !reports.has(ballot.Holder) && ballot.Epoch > (lease?.Ballot?.Epoch ?? 0);
  const { Holder = "", Epoch = 0 } = (isElsewhere ? ballot : lease?.Ballot) ?? {};
  const majority = majorityOf(voters.length);
  const responding = `${votes.length} of ${voters.length} voters respond`;

  if (isElsewhere && votes.length >= majority && grants(ballot) > 0)
    return {
      Status: "unreachable",
      Holder,
      Epoch,
      Reason: "it does not respond, and its lease has not expired",
      Since: 0,
    };
  if (!isElsewhere && lease !== undefined && lease.Status !== "ended") {
    const { Status, Reason, Since } = lease;
    const granted = grants(lease.Ballot);
    // Show the job as paused (scaled to 0 by the lease's holder) only once a majority of the voting regions knows: only
    // then would the pause survive the holder's loss.
    const knowPause = votes.filter(({ Vote }) => Vote?.Ballot?.Paused && sameLease(Vote.Ballot, lease.Ballot));
    const why = Status === "held" && knowPause.length >= majority ? pausedBy(Holder) : Reason;
    if (Status === "stopping" || granted >= majority) return { Status, Holder, Epoch, Reason: why, Since };
    return {
      Status: "unconfirmed",
      Holder,
      Epoch,
      Reason: `${responding}, and the lease has ${granted} of the ${majority} votes that it needs`,
      Since,
    };
  }
  // A region that has votes but no lease record is acquiring the lease: it gets the votes just before it records the
  // lease. A holder that lost the record with its data is not mistaken for this, because it lost its own vote too.
  const claimant = reports.get(ballot?.Holder ?? "");
  const isAcquiring =
    claimant !== undefined &&
    isGranting(claimant) &&
    sameLease(claimant.Vote?.Ballot, ballot) &&
    (ballot?.Epoch ?? 0) > Epoch;
  const [Status, Reason] = isAcquiring ? ["free", ACQUIRING] : withoutHolder(voters, votes, responding);
  const isPaused = isPausedBy(ballot, claimant, Math.max(...votes.map(({ Rollout }) => Rollout)));
  const why = isPaused && Status === "free" ? pausedBy(ballot?.Holder) : Reason;
  return { Status, Holder, Epoch, Reason: why, Since: isElsewhere ? 0 : (lease?.Since ?? 0) };
}

function pausedBy(region: string | undefined): string {
  return `region "${region}" has scaled it to 0`;
}

function withoutHolder(
  voters: readonly string[],
  votes: readonly SingletonReport[],
  responding: string,
): [status: string, reason: string] {
  const majority = majorityOf(voters.length);
  const counted = votes.filter(({ Vote }) => Vote?.Unconfirmed === "");
  const isFounded = votes.some(({ Vote }) => Vote?.Founded);
  if (votes.length < majority) return ["unknown", `only ${responding}`];
  const changed = votes.filter(({ Vote }) => Vote?.Ballot && !sameVoters(Vote.Ballot, { Voters: voters }));
  if (voters.length - changed.length < (isFounded ? majority : voters.length))
    return ["unknown", "a change of voters is incomplete: stop the job with -global, and register it again"];
  if (!isFounded && votes.length < voters.length)
    return ["unknown", `the first lease needs all voters, and ${responding}`];
  if (isFounded && counted.filter((it) => !isGranting(it)).length < majority) {
    if (counted.some(isGranting)) return ["expiring", "the last lease was not released, and has yet to expire"];
    return ["unknown", "voters have lost data, and wait for any lease that they may have granted to expire"];
  }
  if (votes.every(({ Job }) => Job !== "singleton")) return ["free", "the job is stopped"];
  if (votes.every(({ Obstacle }) => Obstacle !== "")) return ["free", "no region that responds can run the job"];
  return ["free", ACQUIRING];
}

function voterOf(Region: string, report: SingletonReport | undefined): SingletonVoter {
  const { Holder = "", Epoch = 0 } = report?.Vote?.Ballot ?? {};
  const Obstacle = report?.Obstacle || (report?.Draining ? "it is draining" : "");
  if (report === undefined) return { Region, Status: "unreachable", Holder, Epoch, Obstacle };
  const Status = report.Vote?.Unconfirmed ? "unconfirmed" : isGranting(report) ? "granted" : "free";
  return { Region, Status, Holder, Epoch, Obstacle };
}

function isGranting({ Vote, Expired }: SingletonReport): boolean {
  return Vote?.Unconfirmed === "" && !Expired && !Vote.Ballot?.Released;
}
