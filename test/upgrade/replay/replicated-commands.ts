// Steps of a history with the commands of log versions 8 to 12: replicated variables, and singletons.
import { SECOND } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import { Ballot, CastVote, MergeVariable, Multiregion, RegisterJob, UpdateLease, WriteVariable } from "@steppe/proto";
import { jobKey } from "@steppe/state";
import type { Recorder } from "./recorder.ts";

const REGIONS = ["asia", "eu", "global"];
const JOB = { Namespace: "default", JobID: "only-once" };
const KEY = jobKey(JOB.Namespace, JOB.JobID);

/** `lease` returns the term for a leader's command, which is usually the current term. */
export function replicatedSteps(lease: (it: Recorder) => number): readonly ((it: Recorder) => void)[] {
  return [variables, vote, fencingNode, (it) => hold(it, lease(it)), (it) => hold(it, lease(it)), admit];
}

function variables(it: Recorder): void {
  const name = { Namespace: "default", Path: `shared/${it.draw(3)}` };
  const Regions = it.pick([REGIONS, REGIONS, ["asia", "eu"], []]) ?? [];
  const Variable = { ...name, Items: { drawn: String(it.draw(100)) }, Regions };
  if (it.draw(2) === 0) {
    const value = WriteVariable.create({ Variable, Origin: "global", Delete: it.draw(4) === 0 });
    it.run({ $case: "WriteVariable", value });
  }
  // Older or newer than this region's own write.
  const Time = Math.floor(it.now / 1e6) - 500 + it.draw(1000);
  const Version = { ...name, Time, ID: it.random.id(), Origin: "eu", Regions };
  it.run({ $case: "MergeVariable", value: MergeVariable.create({ Region: "global", Version, Variable }) });
}

function ballotOf(Epoch: number, Holder: string): Ballot {
  return Ballot.create({ Key: KEY, Voters: REGIONS, Epoch, Holder, TTL: 30 * SECOND, ID: `${Holder}-${Epoch}` });
}

function vote(it: Recorder): void {
  const before = it.state.votes.get(KEY);
  const ballot = ballotOf((before?.Ballot?.Epoch ?? 1) + it.draw(2), it.pick(REGIONS) ?? "");
  const value = CastVote.create({
    Ballot: { ...ballot, Released: it.draw(4) === 0 },
    ExpiredIndex: it.draw(2) * (before?.Index ?? 0),
    Confirms: it.draw(3) === 0 ? [before?.Unconfirmed ?? ""] : [],
  });
  it.run({ $case: "CastVote", value });
}

/** Registers a node as capable of fencing, without which it is given no singleton. */
function fencingNode(it: Recorder): void {
  const node = it.state.nodes.get(it.pick([...it.state.nodes.slotOf.keys()]) ?? "");
  if (node === undefined) return;
  const Attributes = { ...node.Attributes, "steppe.fencing.drivers": Object.keys(node.Drivers).join() };
  it.run({ $case: "RegisterNode", value: { Node: { ...node, Attributes } } });
}

function hold(it: Recorder, Term: number): void {
  const Job = mockJob({ ID: JOB.JobID, Name: JOB.JobID, Meta: { steppe_singleton: "true" } });
  Job.Multiregion = Multiregion.create({ Regions: REGIONS.map((Name) => ({ Name, Count: 1 })) });
  for (const group of Job.TaskGroups) group.Count = 1;
  if (it.draw(2) === 0) it.run({ $case: "RegisterJob", value: RegisterJob.create({ Job }) });
  const before = it.state.singletons.get(KEY);
  const Epoch = (before?.Ballot?.Epoch ?? 1) + Number(before?.Status === "ended");
  const Status = it.pick(["held", "held", "held", "stopping", "ended"]) ?? "";
  const value = UpdateLease.create({ Term, ...JOB, Ballot: ballotOf(Epoch, "global"), Status, Reason: "drawn" });
  it.run({ $case: "UpdateLease", value });
  const due = [...it.state.evaluations.byId.values()].find((e) => e.JobID === JOB.JobID && e.Status === "pending");
  if (due !== undefined) it.commit(it.plan(due));
  admit(it);
}

function admit(it: Recorder): void {
  const own = [...it.state.allocations.byId.values()].filter(({ JobID }) => JobID === JOB.JobID);
  it.run({ $case: "AdmitAllocation", value: { AllocID: own.at(-1)?.ID ?? "" } });
}
