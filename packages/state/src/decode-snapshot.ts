import type {
  AllocationRecord,
  Claims,
  Evaluation,
  Job,
  JobRecord,
  ServiceRegistration,
  SnapshotHeader,
  SnapshotRecord,
} from "@steppe/proto";
import { jobKey, type TableName } from "./changes.ts";
import { SNAPSHOT_FORMAT } from "./encode-snapshot.ts";
import { refuseNewerLog } from "./log-version.ts";
import { SnapshotRecords } from "./snapshot-records.ts";
import { State } from "./state.ts";
import { differingTables } from "./table-digests.ts";
import { AllocationState, askOf, groupOf, type Moment, type Origin } from "./tables/allocations.ts";
import { JobState } from "./tables/jobs.ts";
import { compactMetrics } from "./tables/metrics.ts";
import { serviceKey } from "./tables/services.ts";

/** Rebuilds the state from a snapshot. Throws if the snapshot is incomplete, corrupt or of an unknown format. */
export function decodeSnapshot(bytes: Uint8Array): State {
  const decoder = new SnapshotDecoder();
  decoder.push(bytes);
  return decoder.finish();
}

/** The streaming form of `decodeSnapshot`. Chunks may end anywhere, even within a record. */
export class SnapshotDecoder {
  readonly #restore = new Restore();
  readonly #records = new SnapshotRecords();

  push(chunk: Uint8Array): void {
    for (const record of this.#records.read(chunk)) this.#restore.take(record);
  }

  finish(): State {
    if (this.#records.isMidRecord) throw new Error("snapshot is truncated");
    return this.#restore.finish();
  }
}

class Restore {
  readonly #state = new State();
  readonly #metrics: Map<number, AllocationState["Metrics"]> = new Map();
  /** By job: every version in the snapshot, including pruned versions that allocations still refer to. */
  readonly #versions: Map<JobState, readonly Job[]> = new Map();
  readonly #placed: Map<JobState, readonly (Job | undefined)[]> = new Map();
  #tableDigests: SnapshotHeader["TableDigests"] | undefined = undefined;
  /** By log index: the `Moment` that allocations share. */
  readonly #moments: Map<number, Moment> = new Map();
  #origin: Origin | undefined = undefined;
  #systemJobs: readonly string[] = [];
  /** By deployment ID: its allocation IDs in the order of joining, if the snapshot records that order. */
  readonly #joined: Map<string, readonly string[]> = new Map();
  #records = 0;
  #digest = 0;
  #ended = false;
  #begun = false;

  take({ Kind: kind }: SnapshotRecord): void {
    if (!this.#begun && kind?.$case !== "Header") throw new Error("snapshot does not begin with its header");
    if (this.#ended) throw new Error("snapshot has data after its end record");
    this.#records += 1;
    switch (kind?.$case) {
      case "Header":
        this.#header(kind.value);
        return;
      case "Job":
        this.#job(kind.value);
        return;
      case "Node":
        this.#state.nodes.put(kind.value);
        return;
      case "PurgedNode":
        this.#state.purgedNodes.set(kind.value.ID, kind.value);
        return;
      case "Evaluation":
        this.#state.parts.ofEvaluation(kind.value, this.#jobOf(kind.value));
        this.#state.evaluations.put(kind.value);
        return;
      case "Deployment":
        if (kind.value.Deployment === undefined)
          throw new Error("snapshot has a deployment record without its deployment");
        this.#state.parts.ofDeployment(kind.value.Deployment, this.#jobOf(kind.value.Deployment));
        this.#state.deployments.put(kind.value.Deployment).decidedIndex = kind.value.DecidedIndex;
        if (kind.value.AllocIDs.length > 0) this.#joined.set(kind.value.Deployment.ID, kind.value.AllocIDs);
        return;
      case "Namespace":
        this.#state.namespaces.put(kind.value);
        return;
      case "Variable":
        this.#state.variables.put(kind.value);
        return;
      case "VariableVersion":
        this.#state.variables.putVersion(kind.value);
        return;
      case "Acl":
        this.#state.acl.put(kind.value);
        return;
      case "NodePool":
        this.#state.nodePools.put(kind.value);
        return;
      case "OwedCopies":
        this.#state.owed.put(kind.value);
        return;
      case "OwedWrite":
        this.#state.queuedWrites.set(kind.value.Queued?.ID ?? "", kind.value);
        return;
      case "Registration":
        this.#state.registrations.set(kind.value.Key, kind.value);
        return;
      case "Region":
        this.#state.regions.set(kind.value.Region, kind.value);
        return;
      case "Failover":
        this.#state.failovers.set(jobKey(kind.value.Namespace, kind.value.JobID), kind.value);
        return;
      case "Vote":
        this.#state.votes.set(kind.value.Ballot?.Key ?? "", kind.value);
        return;
      case "Singleton":
        this.#state.singletons.set(jobKey(kind.value.Namespace, kind.value.JobID), kind.value);
        return;
      case "Service":
        this.#service(kind.value);
        return;
      case "Metric":
        this.#metrics.set(kind.value.Number, compactMetrics(this.#state, kind.value.Metrics));
        return;
      case "Allocation":
        this.#allocation(kind.value);
        return;
      case "Piece":
        if (kind.value.Piece === undefined) throw new Error("snapshot has a command piece record without its piece");
        this.#state.pieces.keep(kind.value.Piece, kind.value.Time);
        return;
      case "Outcome": {
        const { RequestID, Time: time, Outcome: outcome, RememberLong } = kind.value;
        if (outcome === undefined) throw new Error("snapshot has an outcome record without its outcome");
        const { longOutcomes, outcomes } = this.#state;
        (RememberLong ? longOutcomes : outcomes).restore(RequestID, { time, outcome });
        return;
      }
      case "End":
        if (kind.value.Records !== this.#records - 1) throw new Error("snapshot is missing records");
        this.#ended = true;
        return;
      default:
        throw new Error("snapshot has a record that this version does not know");
    }
  }

  finish(): State {
    if (!this.#ended) throw new Error("snapshot is truncated");
    this.#state.digest.reset(this.#digest);
    this.#order();
    const differing = this.#tableDigests === undefined ? [] : differingTables(this.#state, this.#tableDigests);
    if (differing.length > 0)
      throw new Error(`snapshot does not match its recorded digests in these tables: ${differing.join(", ")}`);
    return this.#state;
  }

  /** Restores the iteration order of system jobs and of each deployment's allocations, which record order can lose. */
  #order(): void {
    const { jobs, deployments, allocations } = this.#state;
    for (const key of this.#systemJobs) {
      const job = jobs.byKey.get(key);
      if (job === undefined || !jobs.system.delete(job)) throw new Error(`snapshot is missing system job ${key}`);
      jobs.system.add(job);
    }
    for (const [id, allocIds] of this.#joined) {
      const entry = deployments.get(id);
      for (const allocId of allocIds) {
        const allocation = allocations.get(allocId);
        if (allocation === undefined || !entry?.delete(allocation)) {
          throw new Error(`snapshot is missing allocation ${allocId} of deployment ${id}`);
        }
        entry.add(allocation);
      }
    }
  }

  #jobOf({ Namespace, JobID }: Pick<Evaluation, "Namespace" | "JobID">): Job | undefined {
    return this.#state.jobs.get(Namespace, JobID)?.job;
  }

  #header(header: SnapshotHeader): void {
    if (header.Format < 1 || header.Format > SNAPSHOT_FORMAT) {
      throw new Error(`snapshot has format ${header.Format}; this version reads formats 1 to ${SNAPSHOT_FORMAT}`);
    }
    refuseNewerLog(header.LogVersion);
    this.#begun = true;
    if (header.Format > 1 || Object.keys(header.TableDigests).length > 0) this.#tableDigests = header.TableDigests;
    this.#state.useLogVersion(header.LogVersion);
    this.#systemJobs = header.SystemJobs;
    this.#digest = header.Digest;
    this.#state.index = header.Index;
    this.#state.time = header.Time;
    this.#state.timeStep = header.TimeStep;
    this.#state.lease = header.Lease;
    this.#state.rebuildSources = header.RebuildSources;
    this.#state.acl.bootstrapIndex = header.AclBootstrapIndex;
    for (const key of header.Keys) this.#state.rootKeys.byId.set(key.KeyID, key);
    if (header.SchedulerConfiguration !== undefined) {
      this.#state.schedulerConfiguration = header.SchedulerConfiguration;
    }
    if (header.AutopilotConfiguration !== undefined) {
      this.#state.autopilotConfiguration = header.AutopilotConfiguration;
    }
    for (const [table, index] of Object.entries(header.TableIndexes)) {
      this.#state.indexes.last.set(table as TableName, index);
    }
    for (const [table, index] of Object.entries(header.DeleteIndexes)) {
      this.#state.indexes.deleted.set(table as TableName, index);
    }
  }

  #job(record: JobRecord): void {
    for (const version of record.Versions) this.#state.parts.ofJob(version);
    const tracked = record.Versions.slice(-record.TrackedVersions);
    const [oldest] = tracked;
    if (oldest === undefined || record.Summary === undefined)
      throw new Error("snapshot has a job without versions or summary");
    const job = new JobState(oldest, record.Summary);
    for (const version of tracked.slice(1)) job.addVersion(version);
    job.allocationsIndex = record.AllocationsIndex;
    job.lastLaunch = record.LastLaunch;
    for (const submission of record.OlderSubmissions) job.submit(submission);
    if (record.Submission !== undefined) job.submit(record.Submission);
    for (const [group, { Events }] of Object.entries(record.ScalingEvents)) job.restoreScalingEvents(group, Events);
    job.scalingIndex = record.ScalingIndex;
    job.rollout = record.Rollout;
    job.rolloutVersion = record.RolloutVersion;
    this.#versions.set(job, record.Versions);
    const placed = record.Placed.map(({ Version, Status, Stable, ModifyIndex, VersionTag, Rollout }) => {
      const version = record.Versions.find((it) => it.Version === Version);
      return version && { ...version, Status, Stable, ModifyIndex, VersionTag, Rollout };
    });
    this.#placed.set(job, placed);
    this.#state.jobs.add(job);
  }

  /**
   * Snapshots omit the per-service indexes, so upper bounds replace them: the last deletion of any service registration
   * for `changedAt`, and the last change of any allocation for `checkedAt`.
   */
  #service(registration: ServiceRegistration): void {
    const { services, indexes } = this.#state;
    services.put(registration);
    const key = serviceKey(registration.Namespace, registration.ServiceName);
    services.changedAt.set(key, Math.max(services.changedAt.get(key) ?? 0, indexes.deletedAt("services")));
    services.checkedAt.set(key, indexes.changedAt("allocations"));
  }

  /** Reuses the node's address strings, so that millions of claims do not each retain a duplicate. */
  #withOwnAddresses(claims: Claims, nodeId: string): Claims {
    const { nodes } = this.#state;
    const addresses = nodes.networks[nodes.slot(nodeId)]?.addresses ?? [];
    return { ...claims, HostIPs: claims.HostIPs.map((ip) => addresses.find((it) => it === ip) ?? ip) };
  }

  #versionOf(job: JobState, { PlacedJob, JobVersion }: AllocationRecord): Job | undefined {
    if (PlacedJob > 0) return this.#placed.get(job)?.[PlacedJob - 1];
    return this.#versions.get(job)?.find(({ Version }) => Version === JobVersion);
  }

  #allocation(record: AllocationRecord): void {
    const job = this.#state.jobs.get(record.Namespace, record.JobID);
    const version = job && this.#versionOf(job, record);
    const group = version && groupOf(version, record.TaskGroup);
    if (job === undefined || version === undefined || group === undefined) {
      throw new Error(`snapshot has allocation ${record.ID} but not its job version`);
    }
    const nodeId = this.#state.nodes.get(record.NodeID)?.ID ?? record.NodeID;
    const origin = this.#originOf(record);
    const allocation = new AllocationState(record.ID, version, askOf(group), record.NameIndex, nodeId, origin);
    allocation.claim(record.Claims && this.#withOwnAddresses(record.Claims, nodeId));
    const { texts, taskForms } = this.#state;
    allocation.DesiredStatus = texts.of(record.DesiredStatus);
    allocation.ClientStatus = texts.of(record.ClientStatus);
    allocation.ClientDescription = texts.of(record.ClientDescription);
    allocation.report(taskForms.pack(record.TaskStates));
    const { DeploymentStatus: status } = record;
    if (status !== undefined) allocation.setHealth(this.#state.healths.of(status), status.Timestamp);
    allocation.amend({
      DesiredDescription: texts.of(record.DesiredDescription),
      NetworkStatus: record.NetworkStatus,
      FailingChecks: record.FailingChecks,
      // A new empty array would give every allocation rare fields of its own.
      Services: record.Services.length > 0 ? record.Services : allocation.Services,
      PreviousAllocation: record.PreviousAllocation,
      NextAllocation: record.NextAllocation,
      FollowupEvalID: record.FollowupEvalID,
      RescheduleTracker: record.RescheduleTracker,
      ForceReschedule: record.ForceReschedule,
      Migrate: record.Migrate,
      NoShutdownDelay: record.NoShutdownDelay,
      UnknownSince: record.UnknownSince,
      Reschedule: record.Reschedule,
      PreemptedByAllocation: record.PreemptedByAllocation,
    });
    if (record.PreemptedAllocations.length > 0) {
      allocation.amend({ PreemptedAllocations: record.PreemptedAllocations });
    }
    // Reuse the deployment's ID string, so that all its allocations share one.
    const deployment = this.#state.deployments.get(record.DeploymentID)?.deployment;
    allocation.DeploymentID = deployment?.ID ?? record.DeploymentID;
    allocation.Score = record.Score;
    allocation.modifiedAt(this.#momentOf(record.ModifyIndex, record.ModifyTime));
    allocation.AllocModifyIndex = record.AllocModifyIndex;
    this.#state.restoreAllocation(job, allocation);
  }

  /** Consecutive allocation records that were placed together share one `Origin`. */
  #originOf({ TaskGroup, EvalID, Metric, CreateIndex, CreateTime }: AllocationRecord): Origin {
    const last = this.#origin;
    const Metrics = this.#metrics.get(Metric);
    if (Metric !== 0 && !this.#metrics.has(Metric))
      throw new Error(`snapshot is missing allocation metrics record ${Metric}`);
    const isSame =
      last?.EvalID === EvalID &&
      last.TaskGroup === TaskGroup &&
      last.Metrics === Metrics &&
      last.moment.index === CreateIndex;
    if (isSame) return last;
    const { texts, evaluations } = this.#state;
    const origin: Origin = {
      TaskGroup: texts.of(TaskGroup),
      EvalID: evaluations.get(EvalID)?.ID ?? EvalID,
      Metrics,
      moment: this.#momentOf(CreateIndex, CreateTime),
    };
    this.#origin = origin;
    return origin;
  }

  #momentOf(index: number, time: number): Moment {
    const known = this.#moments.get(index);
    if (known?.time === time) return known;
    const moment = { index, time };
    this.#moments.set(index, moment);
    return moment;
  }
}
