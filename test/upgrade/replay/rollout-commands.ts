// biome-ignore-all lint/suspicious/noTemplateCurlyInString: targets of affinities
// Steps of a history with what log versions 13 to 15 added: the ends of allocations, proofs, holds, renamed groups, and a
// periodic singleton's launches.
import { MINUTE, SECOND } from "@steppe/model";
import { mockBatchJob, mockJob } from "@steppe/model/internal";
import {
  AllocationUpdate,
  Ballot,
  CastVote,
  CollectGarbage,
  DeregisterJob,
  type Job,
  JobFailover,
  MoveDeployment,
  Multiregion,
  PeriodicConfig,
  RegisterCopy,
  RegisterJob,
  RevertJob,
  ScaleJob,
  StopCopy,
  UpdateLease,
  WriteVariable,
} from "@steppe/proto";
import { type AllocationView, blanks, jobKey } from "@steppe/state";
import type { Recorder } from "./recorder.ts";

const REGIONS = ["global", "eu", "asia"];
const ROLLING = { Namespace: "default", JobID: "rolling" };
const NIGHTLY = { Namespace: "default", JobID: "nightly" };

type Act = (it: Recorder) => void;

/** `lease` returns the term for a leader's command, which is usually the current term. */
export function rolloutSteps(lease: (it: Recorder) => number): readonly Act[] {
  const underLease = [rollOut, rollOut, rollOut, cover, launchOnce, launchOnce, collectUnstarted];
  return [repeatEnd, sealedByRemovedKey, ...underLease.map((act) => (it: Recorder) => act(it, lease(it)))];
}

function allocationsOf(it: Recorder, prefix: string): AllocationView[] {
  return [...it.state.allocations.byId.values()].filter(({ JobID }) => JobID.startsWith(prefix));
}

function schedule(it: Recorder, prefix: string): void {
  const due = [...it.state.evaluations.byId.values()].filter(
    (e) => e.JobID.startsWith(prefix) && e.Status === "pending",
  );
  for (const evaluation of due) it.commit(it.plan(evaluation));
}

/** Reports an allocation's end again, as a node agent does at each start, with or without the task states. */
function repeatEnd(it: Recorder): void {
  const ended = it.pick(allocationsOf(it, "").filter(({ ClientStatus }) => ClientStatus === "complete"));
  if (ended === undefined) return;
  const { ID, ClientStatus, TaskStates } = ended;
  const update = AllocationUpdate.create({ ID, ClientStatus, TaskStates: it.draw(2) === 0 ? TaskStates : {} });
  it.run({ $case: "UpdateAllocations", value: { Updates: [update] } });
}

function collectUnstarted(it: Recorder, Term: number): void {
  const unstarted = allocationsOf(it, "").filter(
    ({ terminal, ClientStatus }) => terminal && ClientStatus === "pending",
  );
  const AllocIDs = unstarted.slice(0, 3).map(({ ID }) => ID);
  it.run({ $case: "CollectGarbage", value: CollectGarbage.create({ Term, AllocIDs }) });
}

function sealedByRemovedKey(it: Recorder): void {
  const Sealed = { KeyID: it.random.id(), Data: it.random.bytes(24) };
  const Variable = { Namespace: "default", Path: "sealed/late", Items: blanks(1), Sealed };
  it.run({ $case: "WriteVariable", value: WriteVariable.create({ Variable }) });
}

function rollingJob(it: Recorder): Job {
  const Affinities = [{ LTarget: "${meta.rack}", Operand: "=", RTarget: `r${it.draw(3)}`, Weight: 50 }];
  const job = mockJob({ ID: ROLLING.JobID, Name: ROLLING.JobID, Meta: { steppe_failover_after: "10s" }, Affinities });
  job.Multiregion = Multiregion.create({ Regions: REGIONS.map((Name) => ({ Name, Count: 1 + it.draw(3) })) });
  const before = it.state.jobs.get(ROLLING.Namespace, ROLLING.JobID)?.job.TaskGroups[0]?.Name;
  for (const group of job.TaskGroups) {
    group.Name = before === undefined || it.draw(3) === 0 ? `web-${it.draw(6)}` : before;
    group.Count = job.Multiregion.Regions[0]?.Count;
    if (group.Update !== undefined) Object.assign(group.Update, { Canary: it.draw(2), AutoRevert: true });
  }
  return job;
}

/** A registration from another region, and this region's turn in its rollout. */
function rollOut(it: Recorder, Term: number): void {
  const Job = rollingJob(it);
  const Group = Job.TaskGroups[0]?.Name ?? "";
  // A preserved count, which a registration that this region has missed may have set.
  const Counts = it.draw(2) === 0 ? [{ Region: "eu", Group, Count: 4, Since: it.now - SECOND }] : [];
  const Owed = { ...ROLLING, Job, Counts };
  it.run({ $case: "RegisterCopy", value: RegisterCopy.create({ Register: { Job }, Rollout: it.now, Owed }) });
  schedule(it, ROLLING.JobID);
  const latest = () => it.state.deployments.latest(ROLLING.Namespace, ROLLING.JobID)?.deployment;
  const DeploymentID = latest()?.ID ?? "";
  const move = (Status: string, fields: Partial<MoveDeployment> = {}) => {
    const value = MoveDeployment.create({ Term, DeploymentID, From: latest()?.Status ?? "", Status, ...fields });
    it.run({ $case: "MoveDeployment", value });
  };
  move("pending", { Holds: [{ Region: "eu", Reason: it.pick(["lost", "failed", "reverted"]) ?? "" }] });
  if (it.draw(2) === 0) it.run({ $case: "UnblockDeployment", value: { DeploymentID } });
  else move("running", { Proved: it.draw(3) === 0 });
  schedule(it, ROLLING.JobID);
  cover(it, Term);
  const succeed = () => {
    const placed = allocationsOf(it, ROLLING.JobID).filter((one) => one.DeploymentID === DeploymentID);
    const health = { DeploymentID, HealthyAllocationIDs: placed.map(({ ID }) => ID), UnhealthyAllocationIDs: [] };
    it.run({ $case: "SetAllocationHealth", value: health });
    it.run({ $case: "PromoteDeployment", value: { Term, DeploymentID, All: true, Groups: [] } });
    move("blocked");
    move(it.draw(3) === 0 ? "pending" : "successful");
    it.run({ $case: "ScaleJob", value: ScaleJob.create({ ...ROLLING, Group, Count: 1 + it.draw(3) }) });
  };
  const rollBack = () =>
    it.run({ $case: "FailDeployment", value: { Term, DeploymentID, StatusDescription: "drawn", Rollback: true } });
  const stop = () =>
    it.run({ $case: "DeregisterJob", value: DeregisterJob.create({ ...ROLLING, Purge: it.draw(2) === 0 }) });
  it.pick([succeed, succeed, succeed, rollBack, rollBack, stop])?.();
}

/** Records the leader's failover decision, which is sometimes based on an outdated index of the job. */
function cover(it: Recorder, Term: number): void {
  const job = it.state.jobs.get(ROLLING.Namespace, ROLLING.JobID);
  if (job === undefined) return;
  const Counts = job.job.TaskGroups.map(({ Name }) => ({ Name, Count: 1 + it.draw(2) }));
  const decision = JobFailover.create({
    ...ROLLING,
    Covers: it.draw(2) === 0 ? [{ Region: "eu", Reason: "no-job", Since: it.now }] : [],
    Extra: Counts,
    Scaled: [{ Region: "asia", Rollout: job.rollout, Counts, Stopped: it.draw(2) === 0 }],
  });
  const Index = it.draw(4) === 0 ? job.job.JobModifyIndex - 1 : it.state.index;
  it.run({ $case: "SetFailovers", value: { Term, Jobs: [decision], Index } });
}

/** A periodic singleton launches under a lease, which may end before or after the launch is admitted. */
function launchOnce(it: Recorder, Term: number): void {
  const Job = mockBatchJob({ ID: NIGHTLY.JobID, Name: NIGHTLY.JobID, Meta: { steppe_singleton: "true" } });
  Job.Periodic = PeriodicConfig.create({ Enabled: true, Spec: "* * * * *", SpecType: "cron", TimeZone: "UTC" });
  Job.Multiregion = Multiregion.create({ Regions: REGIONS.map((Name) => ({ Name, Count: 1 })) });
  for (const group of Job.TaskGroups) group.Count = 1;
  const registration = { Register: { Job }, Rollout: it.now, First: true, Owed: { ...NIGHTLY, Job } };
  it.run({ $case: "RegisterCopy", value: RegisterCopy.create(registration) });

  const Key = jobKey(NIGHTLY.Namespace, NIGHTLY.JobID);
  const before = it.state.singletons.get(Key);
  const Epoch = (before?.Ballot?.Epoch ?? 1) + Number(before?.Status === "ended");
  const Launch = Math.floor(it.now / MINUTE) * MINUTE;
  const terms = { Key, Voters: REGIONS, Epoch, Holder: "global", TTL: 30 * SECOND, ID: `global-${Epoch}` };
  const ballot = Ballot.create({ ...terms, Accounted: Launch, Paused: it.draw(2) * it.now });
  it.run({ $case: "CastVote", value: CastVote.create({ Ballot: ballot }) });
  const update = (fields: Partial<UpdateLease>) => {
    const value = UpdateLease.create({ Term, ...NIGHTLY, Ballot: ballot, Reason: "drawn", ...fields });
    it.run({ $case: "UpdateLease", value });
  };
  update({ Status: "held", Launch, MadeUp: it.draw(2) === 0 ? [Launch - MINUTE] : [] });
  schedule(it, NIGHTLY.JobID);
  for (const { ID } of allocationsOf(it, NIGHTLY.JobID).filter(({ terminal }) => !terminal && it.draw(3) > 0)) {
    it.run({ $case: "AdmitAllocation", value: { AllocID: ID } });
  }
  if (it.draw(2) === 0) update({ Status: "ended", Short: it.draw(2) === 0 });
  if (it.draw(3) === 0) makeOrdinary(it, Job);
}

/** Only a global stop lets a singleton become an ordinary job. */
function makeOrdinary(it: Recorder, singleton: Job): void {
  const Deregister = DeregisterJob.create({ ...NIGHTLY, Purge: it.draw(2) === 0 });
  const stop = StopCopy.create({ Deregister, Rollout: it.now, First: true, Owed: NIGHTLY, Region: "global" });
  it.run(it.draw(3) === 0 ? { $case: "StopCopy", value: stop } : { $case: "DeregisterJob", value: Deregister });
  it.run({ $case: "RegisterJob", value: RegisterJob.create({ Job: { ...singleton, Meta: {} } }) });
  it.run({ $case: "RevertJob", value: RevertJob.create({ ...NIGHTLY, JobVersion: 0 }) });
  it.run({ $case: "DeregisterJob", value: { ...Deregister, Purge: true } });
}
