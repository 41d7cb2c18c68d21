// Steps of a history with what log versions 16 and 17 added, and with the sequences whose effect differs from log
// version 18 on. Random commands rarely form these sequences, so each is scripted, on a node of its own datacenter.
import { MINUTE, SECOND } from "@steppe/model";
import { mockBatchJob, mockJob, mockNode, mockSystemJob } from "@steppe/model/internal";
import {
  AllocationUpdate,
  ChangeAcl,
  CollectGarbage,
  type DeepPartial,
  DeregisterJob,
  DispatchJob,
  type Job,
  MoveDeployment,
  Multiregion,
  NetworkResource,
  RegisterCopy,
  RegisterJob,
  RevertJob,
  ScaleJob,
  Service,
  TagJobVersion,
  type TaskGroup,
  UpdateNodeDrain,
  WriteVariable,
} from "@steppe/proto";
import type { AllocationView } from "@steppe/state";
import type { Kind, Recorder } from "./recorder.ts";

const Namespace = "default";
const NODE = mockNode({ Datacenter: "scripted" }, 1000);
/** More than half of the node's memory. */
const LARGE_MB = 4500;

type Script = (job: ScriptedJob, it: Recorder, Term: number) => void;

/** By the ID of the job that the script is about. */
const SCRIPTS: Readonly<Record<string, Script>> = {
  optimistic,
  regrouped,
  restarting,
  regional,
  stopped,
  "count-zero": countZero,
  tagged,
  "failed-update": failedUpdate,
  "slow-to-stop": slowToStop,
  spent,
  parameterized,
  periodic,
};

/** `lease` returns the term for a leader's command, which is usually the current term. */
export function jobLifeSteps(lease: (it: Recorder) => number): readonly ((it: Recorder) => void)[] {
  const script = (it: Recorder) => {
    const [id, run] = it.pick(Object.entries(SCRIPTS)) as [string, Script];
    // Other steps may have drained, purged or lost the node.
    it.run({ $case: "RegisterNode", value: { Node: NODE } });
    it.run({ $case: "UpdateNodeDrain", value: UpdateNodeDrain.create({ NodeID: NODE.ID, MarkEligible: true }) });
    run(new ScriptedJob(it, id), it, lease(it));
  };
  return [expiredOneTimeTokens, script, script, script, script, script];
}

/** The commands about one job ID. Each is followed by the plans of the job's and its children's evaluations. */
class ScriptedJob {
  readonly #it: Recorder;
  readonly ref: { readonly Namespace: string; readonly JobID: string };

  constructor(it: Recorder, JobID: string) {
    this.#it = it;
    this.ref = { Namespace, JobID };
  }

  get stored(): Job | undefined {
    return this.#it.state.jobs.get(Namespace, this.ref.JobID)?.job;
  }

  get deploymentId(): string {
    return this.#it.state.deployments.latest(Namespace, this.ref.JobID)?.deployment.ID ?? "";
  }

  /** Including those of the children. */
  get allocations(): AllocationView[] {
    return [...this.#it.state.allocations.byId.values()].filter(({ JobID }) => this.#owns(JobID));
  }

  /** One small task, unless `group` says otherwise. */
  spec(fields: DeepPartial<Job> = {}, group: Partial<TaskGroup> = {}, MemoryMB = 16): Job {
    const make = fields.Type === "batch" ? mockBatchJob : fields.Type?.startsWith("sys") ? mockSystemJob : mockJob;
    const { JobID } = this.ref;
    const job = make({ ID: JobID, Name: JobID, Datacenters: [NODE.Datacenter], Priority: 50, ...fields });
    for (const made of job.TaskGroups) {
      Object.assign(made, { Count: 1 }, group);
      for (const task of made.Tasks) Object.assign(task.Resources ?? {}, { CPU: 10, MemoryMB });
    }
    return job;
  }

  run(kind: Kind): void {
    const it = this.#it;
    it.run(kind);
    const open = [...it.state.evaluations.byId.values()].filter((e) => this.#owns(e.JobID) && e.Status === "pending");
    for (const evaluation of open) if (evaluation.WaitUntil <= it.now) it.commit(it.plan(evaluation));
  }

  register(Job: Job): void {
    this.run({ $case: "RegisterJob", value: RegisterJob.create({ Job }) });
  }

  stop(): void {
    this.run({ $case: "DeregisterJob", value: DeregisterJob.create(this.ref) });
  }

  purge(): void {
    this.run({ $case: "DeregisterJob", value: DeregisterJob.create({ ...this.ref, Purge: true }) });
  }

  scale(Count: number): void {
    this.run({ $case: "ScaleJob", value: ScaleJob.create({ ...this.ref, Group: "web", Count }) });
  }

  evaluate(): void {
    this.run({ $case: "EvaluateJob", value: { ...this.ref, ForceReschedule: false } });
  }

  /** The node reports on the allocations that it has not yet reported as ended. */
  report(ClientStatus: string, which: (it: AllocationView) => boolean = () => true, event = "Started"): void {
    const { now } = this.#it;
    const Failed = ClientStatus === "failed";
    const state = ClientStatus === "running" ? { State: "running" } : { State: "dead", Failed, FinishedAt: now };
    const said = {
      ClientStatus,
      TaskStates: { web: { ...state, Events: [{ Type: event, Time: now }] } },
      DeploymentStatus: { Healthy: !Failed, Timestamp: now },
    };
    const Updates = this.allocations
      .filter((it) => !it.clientTerminal && which(it))
      .map(({ ID, DeploymentID }) => AllocationUpdate.create({ ID, DeploymentID, ...said }));
    this.run({ $case: "UpdateAllocations", value: { Updates } });
  }

  collect(fields: DeepPartial<CollectGarbage>): void {
    this.run({ $case: "CollectGarbage", value: CollectGarbage.create(fields) });
  }

  #owns(id: string): boolean {
    return id.split("/")[0] === this.ref.JobID;
  }
}

const isStopped = ({ DesiredStatus }: AllocationView): boolean => DesiredStatus !== "run";
const idsOf = (allocations: readonly AllocationView[]): string[] => allocations.map(({ ID }) => ID);

/** A change that replaces the job's allocations. */
function changed(job: Job, it: Recorder): Job {
  for (const { Tasks } of job.TaskGroups) for (const task of Tasks) task.Env = { AT: String(it.state.index) };
  return job;
}

/** The second registration was checked against a state that the first has changed. */
function optimistic(job: ScriptedJob, it: Recorder): void {
  const ReadIndex = it.state.index;
  for (const Job of [job.spec(), job.spec({}, { Count: 2 })]) {
    job.run({ $case: "RegisterJob", value: RegisterJob.create({ Job, ReadIndex }) });
  }
  const Variable = { Namespace, Path: "optimistic", Items: { at: String(ReadIndex) } };
  for (const index of [ReadIndex, 1]) {
    it.run({ $case: "WriteVariable", value: WriteVariable.create({ Variable, ReadIndex: index }) });
  }
}

/** Only a collection may remove a one-time token that has expired. */
function expiredOneTimeTokens(it: Recorder): void {
  const OneTimeSecretID = it.random.id();
  const Put = { OneTimeTokens: [{ OneTimeSecretID, AccessorID: it.random.id(), ExpiresAt: it.now }] };
  it.run({ $case: "ChangeAcl", value: ChangeAcl.create({ Put, Copied: true }) });
  const Remove = { OneTimeTokens: [OneTimeSecretID] };
  it.run({ $case: "ChangeAcl", value: ChangeAcl.create({ Remove, Copied: it.draw(3) > 0 }) });
}

/** More versions than a history holds, each with another group, after a stable one. */
function regrouped(job: ScriptedJob, it: Recorder): void {
  job.register(job.spec());
  const JobVersion = job.stored?.Version ?? 0;
  it.run({ $case: "SetJobStability", value: { ...job.ref, JobVersion, Stable: true } });
  for (let n = 0; n < 8; n++) job.register(job.spec({}, { Name: `web-${n}`, Count: 0 }));
  job.run({ $case: "RevertJob", value: RevertJob.create({ ...job.ref, JobVersion }) });
  it.run({ $case: "ReconcileSummaries", value: {} });
}

function restarting(job: ScriptedJob): void {
  const spec = job.spec();
  spec.TaskGroups[0]?.Tasks[0]?.Services.push(Service.create({ Name: "restarting", Provider: "nomad" }));
  job.register(spec);
  for (const event of ["Started", "Restart Signaled", "Started"]) job.report("running", undefined, event);
}

/** A region's part in two rollouts. The update fits no node, fails, and is registered again unchanged. */
function regional(job: ScriptedJob, it: Recorder, Term: number): void {
  const register = (Job: Job) => {
    Job.Multiregion = Multiregion.create({ Regions: ["global", "eu"].map((Name) => ({ Name, Count: 2 })) });
    const copy = { Register: { Job }, Rollout: it.now, First: true, Owed: { ...job.ref, Job, Regions: ["eu"] } };
    job.run({ $case: "RegisterCopy", value: RegisterCopy.create(copy) });
  };
  const move = (From: string, Status: string) =>
    job.run({
      $case: "MoveDeployment",
      value: MoveDeployment.create({ Term, DeploymentID: job.deploymentId, From, Status }),
    });
  const fail = (Rollback: boolean) =>
    job.run({
      $case: "FailDeployment",
      value: { Term, DeploymentID: job.deploymentId, StatusDescription: "scripted", Rollback },
    });

  job.purge();
  register(job.spec({}, { Count: 2 }));
  move("pending", "running");
  job.report("running");
  move("running", "successful");
  const update = job.spec({}, { Count: 2 }, 2 * LARGE_MB);
  register(update);
  move("pending", "running");
  move("running", "pending");
  fail(false);
  register(update);
  register(changed(update, it));
  job.scale(3);
  fail(true);
  const restored = { JobModifyIndex: job.stored?.JobModifyIndex ?? 0, Counts: [{ Name: "web", Count: 1 }] };
  job.run({ $case: "RestoreCounts", value: { Term, ...job.ref, ...restored } });
}

/** Each way to write to a stopped job, or to submit one. */
function stopped(job: ScriptedJob): void {
  job.purge();
  job.register(job.spec({ Stop: true }));
  job.report("running");
  job.register(job.spec({ Stop: true }));
  job.stop();
  const JobVersion = job.stored?.Version ?? 0;
  job.scale(2);
  job.register(job.spec({ Stop: true, Meta: { edited: "while stopped" } }));
  job.run({ $case: "RevertJob", value: RevertJob.create({ ...job.ref, JobVersion }) });
}

/** Without an update block, since an active deployment blocks scaling. */
function countZero(system: ScriptedJob, it: Recorder): void {
  const sysbatch = new ScriptedJob(it, "count-zero-sysbatch");
  for (const [Type, job] of Object.entries({ system, sysbatch })) {
    job.purge();
    job.register(job.spec({ Type }, { Count: 0, Update: undefined }));
    job.report("running");
    job.scale(1);
    job.scale(0);
  }
}

function tagged(job: ScriptedJob): void {
  job.register(job.spec());
  const Version = job.stored?.Version ?? 0;
  job.run({ $case: "TagJobVersion", value: TagJobVersion.create({ ...job.ref, Name: "kept", Version }) });
  job.stop();
  job.report("complete");
  job.collect({ Jobs: [job.ref] });
}

/** Garbage collection deletes a failed deployment and its allocation while the earlier version still runs. */
function failedUpdate(job: ScriptedJob, it: Recorder, Term: number): void {
  job.purge();
  job.register(job.spec({}, { Count: 3 }));
  job.report("running");
  job.register(changed(job.spec({}, { Count: 3 }), it));
  const DeploymentID = job.deploymentId;
  job.report("complete", isStopped);
  job.report("failed", (one) => one.DeploymentID === DeploymentID);
  job.run({ $case: "FailDeployment", value: { Term, DeploymentID, StatusDescription: "scripted", Rollback: false } });
  job.collect({ AllocIDs: idsOf(job.allocations), DeploymentIDs: [DeploymentID] });
  job.evaluate();
}

/** The job itself, and then another, wants the port and the memory of a task that has not ended. */
function slowToStop(job: ScriptedJob, it: Recorder): void {
  const Networks = [NetworkResource.create({ ReservedPorts: [{ Label: "fixed", Value: 8080 }] })];
  const other = new ScriptedJob(it, "successor");
  other.purge();
  job.purge();
  for (let n = 0; n < 2; n++) {
    job.register(job.spec({}, { Networks }, LARGE_MB));
    job.report("running", (one) => !isStopped(one));
    job.stop();
  }
  other.register(other.spec({}, { Networks }, LARGE_MB));
  // Otherwise a later step reports the end, and a snapshot may hold the overlap.
  if (it.draw(2) === 0) job.report("complete");
}

/** A stop and a run after the last reschedule attempt, and again after the failed allocations were collected. */
function spent(job: ScriptedJob, it: Recorder): void {
  const spec = job.spec({}, { Update: undefined });
  Object.assign(spec.TaskGroups[0]?.ReschedulePolicy ?? {}, { Attempts: 1 });
  job.purge();
  job.register(spec);
  job.report("failed");
  it.now += 6 * SECOND;
  job.evaluate();
  job.report("failed");
  job.stop();
  job.register(spec);
  job.collect({ AllocIDs: idsOf(job.allocations) });
  job.evaluate();
}

/** An idempotency token is repeated before and after the parent's purge, and after its child's collection. */
function parameterized(job: ScriptedJob, it: Recorder): void {
  const IdempotencyToken = `token-${it.draw(2)}`;
  const dispatch = () => job.run({ $case: "DispatchJob", value: DispatchJob.create({ ...job.ref, IdempotencyToken }) });
  reuseParent(job, job.spec({ Type: "batch", ParameterizedJob: { Payload: "optional" } }), dispatch);
}

/** Scheduled and forced launches beside a child from before the parent's purge, which `ProhibitOverlap` overlooks. */
function periodic(job: ScriptedJob, it: Recorder, Term: number): void {
  const Periodic = { Enabled: true, Spec: "* * * * *", SpecType: "cron", ProhibitOverlap: true, TimeZone: "UTC" };
  reuseParent(job, job.spec({ Type: "batch", Periodic }), () => {
    it.now += SECOND;
    const LaunchTime = Math.ceil(it.now / MINUTE) * MINUTE;
    for (const Forced of [false, true]) {
      job.run({ $case: "LaunchPeriodic", value: { ...job.ref, LaunchTime, Forced, Term } });
    }
  });
}

function reuseParent(job: ScriptedJob, parent: Job, launch: () => void): void {
  job.register(parent);
  launch();
  launch();
  job.purge();
  job.register(parent);
  launch();
  // The first child stays, so that a snapshot may hold a child that is older than its parent.
  const [first, ...ended] = job.allocations;
  job.report("complete", (one) => one !== first);
  job.collect({ Jobs: ended.map(({ JobID }) => ({ Namespace, JobID })) });
  launch();
}
