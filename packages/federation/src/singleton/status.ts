// Who holds a singleton and why, from the reports of the regions that respond. Pure.

import type { Ballot, SingletonReport, SingletonStatus, SingletonVoter } from "@steppe/proto";
import { sameLease } from "@steppe/state";
import { majorityOf } from "../view/view.ts";
import { newestBallot } from "./decide.ts";

type Reports = ReadonlyMap<string, SingletonReport>;

export function singletonStatusOf(voters: readonly string[], reports: Reports): SingletonStatus {
  const all = [...reports.values()];
  return {
    ...holderOf(voters, reports),
    Voters: voters.map((name) => voterOf(name, reports.get(name))),
    Missed: all.flatMap(({ Lease }) => Lease?.Missed ?? []).sort((a, b) => a.From - b.From),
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

  if (isElsewhere && !ballot.Released && (grants(ballot) > 0 || votes.length < majority)) {
    const Reason =
      votes.length < majority ? `only ${responding}` : "it does not respond, and its lease has not expired";
    return { Status: "unreachable", Holder, Epoch, Reason, Since: 0 };
  }
  if (!isElsewhere && lease !== undefined && lease.Status !== "ended") {
    const { Status, Reason, Since } = lease;
    const granted = grants(lease.Ballot);
    if (Status === "stopping" || granted >= majority) return { Status, Holder, Epoch, Reason, Since };
    return {
      Status: "unconfirmed",
      Holder,
      Epoch,
      Reason: `${responding}, and the lease has ${granted} of the ${majority} votes that it needs`,
      Since,
    };
  }
  const Since = isElsewhere ? 0 : (lease?.Since ?? 0);
  return {
    Status: votes.length < majority ? "unknown" : "free",
    Holder,
    Epoch,
    Reason: whyFree(voters, votes, responding),
    Since,
  };
}

function whyFree(voters: readonly string[], votes: readonly SingletonReport[], responding: string): string {
  const majority = majorityOf(voters.length);
  if (votes.length < majority) return `only ${responding}`;
  if (votes.every(({ Job }) => Job !== "singleton")) return "the job is stopped";
  if (!votes.some(({ Vote }) => Vote?.Founded))
    return votes.length < voters.length
      ? `the first lease needs all voters, and ${responding}`
      : "no region has acquired the lease yet";
  if (votes.every(({ Obstacle }) => Obstacle !== "")) return "no region that responds can run the job";
  if (votes.filter(({ Vote }) => Vote?.Unconfirmed === "").length < majority)
    return "voters have lost data, and wait for any lease that they may have granted to expire";
  return votes.some(isGranting) ? "the last lease has yet to expire" : "the next region is acquiring the lease";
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
