import { contextOfEvaluation, formatTraceparent, singletonPolicyOf } from "@steppe/model";
import {
  type AutopilotConfiguration,
  type Deployment,
  type Evaluation,
  JobFailover,
  type JobSummary,
  type Lease,
  MultiregionRegistration,
  type Namespace,
  type Node,
  type NodePool,
  type Outcome,
  type OwedCopies,
  OwedWrite,
  PurgedNode,
  type RebuildSource,
  RegionRecord,
  type SchedulerConfiguration,
  type ServiceRegistration,
  SingletonLease,
  type TaskGroup,
  type TimeStep,
  type Variable,
  Vote,
} from "@steppe/proto";
import { type JobKey, jobKey, TABLES, type TableName, variableKey } from "./changes.ts";
import { defaultAutopilotConfiguration } from "./commands/autopilot-configuration.ts";
import { countChild, recountChildren } from "./commands/children.ts";
import { defaultSchedulerConfiguration } from "./commands/scheduler-configuration.ts";
import { distrustSingletons } from "./commands/singleton-votes.ts";
import { Digest, DigestHistory } from "./digest.ts";
import { copySummary, countAs, groupSummary } from "./job-summary.ts";
import { logSupports } from "./log-version.ts";
import type { Step } from "./step.ts";
import { AclTable } from "./tables/acl.ts";
import { type AllocationState, AllocationTable, type Ask, groupOf } from "./tables/allocations.ts";
import { CommandChunks } from "./tables/command-chunks.ts";
import { type DeploymentEntry, DeploymentTable } from "./tables/deployments.ts";
import { DigestedMap, without } from "./tables/digested-map.ts";
import { EvaluationTable } from "./tables/evaluations.ts";
import { Healths } from "./tables/healths.ts";
import { type JobState, JobTable } from "./tables/jobs.ts";
import { NamespaceTable } from "./tables/namespaces.ts";
import { affectsPlacement } from "./tables/node-offer.ts";
import { NodePoolTable } from "./tables/node-pools.ts";
import { NodeTable } from "./tables/nodes.ts";
import { OutboxTable } from "./tables/outbox.ts";
import { OutcomeTable, REMEMBER_LONG_NS } from "./tables/outcomes.ts";
import {
  failingServicesOf,
  isWindingDown,
  NO_SERVICES,
  offersServices,
  servicesOf,
  shuttingDownServicesOf,
} from "./tables/registrations.ts";
import { RootKeyTable } from "./tables/root-keys.ts";
import { ServiceTable, serviceKey } from "./tables/services.ts";
import { SharedParts } from "./tables/shared-parts.ts";
import { TableIndexes } from "./tables/table-indexes.ts";
import { TaskForms } from "./tables/task-forms.ts";
import { TextPool } from "./tables/text-pool.ts";
import { VariableTable } from "./tables/variables.ts";
import { failsOver, wantedCount } from "./wanted-count.ts";

/** By ID. A registration is undefined while its task shuts down, so that its return counts as a change. */
type Offered = ReadonlyMap<string, ServiceRegistration | undefined>;

/**
 * A region's whole state, and the write methods that commands are built from. Each method keeps the derived data
 * consistent: indexes, counters, watch keys and the digest. Only commands call these methods, inside `apply`.
 */
export class State {
  /** Index and log time (unix nanoseconds) of the last applied entry. */
  index = 0;
  time = 0;
  /** The last step of that time, which otherwise never goes back. */
  timeStep: TimeStep | undefined = undefined;
  /** The log version in effect, which every replica at this index can read. 0 until first raised, then at least 5. */
  logVersion = 0;
  lease: Lease | undefined = undefined;
  /** Never changed in place. */
  schedulerConfiguration: SchedulerConfiguration = defaultSchedulerConfiguration();
  /** Never changed in place. */
  autopilotConfiguration: AutopilotConfiguration = defaultAutopilotConfiguration();
  /** The journals from which the log was last rebuilt, the oldest first. Only a rebuild or a restore changes them. */
  rebuildSources: RebuildSource[] = [];
  readonly digest: Digest = new Digest();
  readonly digests: DigestHistory = new DigestHistory();
  readonly indexes: TableIndexes = new TableIndexes();
  readonly jobs: JobTable = new JobTable();
  readonly evaluations: EvaluationTable = new EvaluationTable();
  readonly allocations: AllocationTable = new AllocationTable();
  readonly deployments: DeploymentTable = new DeploymentTable();
  readonly nodes: NodeTable = new NodeTable();
  readonly purgedNodes: DigestedMap<PurgedNode> = new DigestedMap(without(PurgedNode, "SecretID"));
  readonly namespaces: NamespaceTable = new NamespaceTable();
  readonly nodePools: NodePoolTable = new NodePoolTable();
  readonly variables: VariableTable = new VariableTable();
  readonly services: ServiceTable = new ServiceTable();
  readonly acl: AclTable = new AclTable();
  readonly rootKeys: RootKeyTable = new RootKeyTable();
  /** The outbox. This field and `pieces` cannot be renamed: their names are keys of the stored table digests. */
  readonly owed: OutboxTable = new OutboxTable();
  readonly outcomes: OutcomeTable = new OutcomeTable();
  /** The outcomes of other regions' queued writes, which may be redelivered days later. */
  readonly longOutcomes: OutcomeTable = new OutcomeTable(REMEMBER_LONG_NS);
  /** The writes queued for other regions, by ID, oldest first. Rows are never changed in place. */
  readonly queuedWrites: DigestedMap<OwedWrite> = new DigestedMap(OwedWrite);
  readonly registrations: DigestedMap<MultiregionRegistration, JobKey> = new DigestedMap(MultiregionRegistration);
  readonly regions: DigestedMap<RegionRecord> = new DigestedMap(RegionRecord);
  readonly failovers: DigestedMap<JobFailover, JobKey> = new DigestedMap(JobFailover);
  readonly votes: DigestedMap<Vote, JobKey> = new DigestedMap(Vote);
  readonly singletons: DigestedMap<SingletonLease, JobKey> = new DigestedMap(SingletonLease);
  readonly pieces: CommandChunks = new CommandChunks();
  /** These four pools deduplicate equal values to save memory. They do not affect the observable state. */
  readonly taskForms: TaskForms = new TaskForms();
  readonly healths: Healths = new Healths();
  readonly texts: TextPool = new TextPool();
  readonly parts: SharedParts = new SharedParts(this.texts);

  /** The outcome of an applied request, until it expires. */
  outcomeOf(requestId: string): Outcome | undefined {
    return this.outcomes.get(requestId) ?? this.longOutcomes.get(requestId);
  }

  /**
   * Continues this state at `index` after a restore or log rebuild. `index` must not be below the replaced state's last
   * entry. Every table counts as changed, since any may differ from what clients saw. Call before applying entries.
   */
  continueAt(index: number): void {
    distrustSingletons(this);
    this.index = index;
    for (const table of TABLES) this.indexes.delete(table, index);
  }

  /** Sets the log version, and adapts the derived data to it. */
  useLogVersion(version: number): void {
    this.logVersion = version;
    if (logSupports(version, "heldResources")) this.nodes.countStopping();
    if (logSupports(version, "maskedSecrets")) this.acl.digestWithoutSecrets();
  }

  /** Records a write of the object `id` in the table's index, the entry's changes and the digest. */
  touch(step: Step, table: TableName, id: string, word = 0): void {
    this.indexes.change(table, step.index);
    step.changes.tables.add(table);
    this.digest.text(id);
    this.digest.number(step.index);
    this.digest.number(word);
  }

  touchJob(step: Step, job: JobState): void {
    step.changes.jobs.add(job.key);
    step.changes.attribute(job.key);
    // Job lists include summaries. Advancing this table too lets their blocking queries wait on a single table.
    step.changes.tables.add("summaries");
    this.indexes.change("summaries", step.index);
    this.touch(step, "jobs", job.key, job.job.Version);
    this.digest.text(job.job.Status);
  }

  removeJob(step: Step, job: JobState): void {
    for (const allocation of job.allocations) this.removeAllocation(step, allocation);
    this.#removeDeployments(step, job);
    if (this.failovers.has(job.key)) this.putFailover(step, job.key, undefined);
    const registration = this.registrations.get(job.key);
    // Keep the registration's rollout number, or other regions would redeliver the job.
    const submitted = registration?.Write?.Job;
    const Write = submitted ? undefined : registration?.Write;
    const policy = submitted && logSupports(this.logVersion, "plan") ? singletonPolicyOf(submitted) : undefined;
    const Voters = [...(policy?.voters ?? registration?.Voters ?? [])];
    if (registration !== undefined) this.registrations.set(job.key, { ...registration, Write, Earlier: [], Voters });
    this.jobs.remove(job);
    step.changes.jobs.add(job.key);
    step.changes.attribute(job.key);
    step.changes.removedJobs.set(job.key, job.job);
    step.changes.summaries.add(job.key);
    step.changes.jobAllocations.add(job.key);
    this.indexes.delete("jobs", step.index);
    this.indexes.delete("summaries", step.index);
    this.touch(step, "jobs", job.key);
  }

  #traceContinuedBy(evaluation: Evaluation): string | undefined {
    const cause = this.evaluations.causeOf(evaluation);
    if (cause?.Traceparent !== undefined || !logSupports(this.logVersion, "traces")) return cause?.Traceparent;
    return cause && formatTraceparent(contextOfEvaluation(cause));
  }

  putEvaluation(step: Step, evaluation: Evaluation): void {
    const key = jobKey(evaluation.Namespace, evaluation.JobID);
    if (this.evaluations.get(evaluation.ID) === undefined)
      evaluation.Traceparent = step.traceparent ?? this.#traceContinuedBy(evaluation);
    this.parts.ofEvaluation(evaluation, this.jobs.byKey.get(key)?.job);
    this.evaluations.put(evaluation);
    step.changes.evaluations.set(evaluation.ID, evaluation);
    step.changes.attribute(evaluation.ID);
    step.changes.jobEvaluations.add(key);
    this.touch(step, "evaluations", evaluation.ID);
    this.digest.text(evaluation.Status);
  }

  removeEvaluation(step: Step, evaluation: Evaluation): void {
    const { ID, Namespace, JobID } = evaluation;
    this.evaluations.remove(ID);
    const rest = this.evaluations.ofJob(Namespace, JobID);
    if (rest !== undefined) rest.index = step.index;
    step.changes.evaluations.delete(ID);
    step.changes.removedEvaluations.set(ID, evaluation);
    step.changes.jobEvaluations.add(`${Namespace}/${JobID}`);
    this.indexes.delete("evaluations", step.index);
    this.touch(step, "evaluations", ID);
  }

  /**
   * `changes`: the number of updates in this write. The digest counts each, to match releases that wrote them one by
   * one.
   */
  putDeployment(step: Step, deployment: Deployment, changes = 1): DeploymentEntry {
    const changed = { ...deployment, ModifyIndex: step.index, ModifyTime: step.time };
    const key = jobKey(deployment.Namespace, deployment.JobID);
    this.parts.ofDeployment(changed, this.jobs.byKey.get(key)?.job);
    const entry = this.deployments.put(changed);
    step.changes.deployments.set(deployment.ID, entry.deployment);
    step.changes.attribute(deployment.ID);
    step.changes.jobDeployments.add(key);
    for (let n = 0; n < changes; n++) {
      this.touch(step, "deployments", deployment.ID);
      this.digest.text(deployment.Status);
    }
    return entry;
  }

  #removeDeployments(step: Step, job: JobState): void {
    const { Namespace, ID } = job.job;
    for (const entry of [...(this.deployments.ofJob(Namespace, ID)?.entries ?? [])]) this.removeDeployment(step, entry);
  }

  removeDeployment(step: Step, entry: DeploymentEntry): void {
    const { ID, Namespace, JobID } = entry.deployment;
    this.deployments.remove(entry);
    step.changes.deployments.set(ID, entry.deployment);
    step.changes.attribute(ID);
    step.changes.jobDeployments.add(`${Namespace}/${JobID}`);
    this.indexes.delete("deployments", step.index);
    this.touch(step, "deployments", ID);
  }

  /** `slot`: the position of the allocation's node in the node table. */
  addAllocation(step: Step, job: JobState, allocation: AllocationState, slot: number): void {
    this.allocations.add(allocation);
    this.deployments.get(allocation.DeploymentID)?.add(allocation);
    job.addAllocation(allocation);
    this.nodes.addAllocation(allocation, slot);
    this.#hold(job, allocation, slot);
    this.#count(step, job, allocation, 1);
    for (const port of allocation.Claims?.Ports ?? []) this.digest.number(port);
    for (const core of allocation.Claims?.Cores ?? []) this.digest.number(core);
    this.#allocationChanged(step, job, allocation, true);
  }

  /** Adds an allocation from a snapshot. Skips the job summary and table indexes, which the snapshot contains. */
  restoreAllocation(job: JobState, allocation: AllocationState): void {
    this.allocations.add(allocation);
    this.deployments.get(allocation.DeploymentID)?.add(allocation);
    job.addAllocation(allocation);
    const slot = this.nodes.slot(allocation.NodeID);
    this.nodes.addAllocation(allocation, slot);
    this.#hold(job, allocation, slot);
  }

  /**
   * Applies `change` to an allocation and updates the derived data: held names and resources, services and the job
   * summary. `byServer` means that the allocation's node agent must be notified.
   */
  changeAllocation(
    step: Step,
    allocation: AllocationState,
    byServer: boolean,
    change: (allocation: AllocationState) => void,
  ): void {
    const job = this.jobs.of(allocation.Job);
    const liveBefore = !allocation.terminal;
    const heldBefore = this.nodes.isHolder(allocation);
    const namedBefore = allocation.holdsName;
    const askBefore = allocation.Ask;
    const statusBefore = allocation.ClientStatus;
    const offeredBefore = this.#offered(allocation);
    const failingBefore = failingServicesOf(this, allocation);
    change(allocation);
    allocation.modifiedAt(step.moment);
    if (byServer) allocation.AllocModifyIndex = step.index;
    if (heldBefore && !this.nodes.isHolder(allocation)) this.#release(step, allocation, askBefore);
    else if (heldBefore && allocation.Ask !== askBefore) this.#askChanged(allocation, askBefore);
    if (job !== undefined && liveBefore && allocation.terminal) job.liveAllocations -= 1;
    if (job !== undefined && namedBefore !== allocation.holdsName) this.#name(job, allocation, namedBefore ? -1 : 1);
    if (job !== undefined) this.#countChange(step, job, allocation, statusBefore);
    this.#syncServices(step, allocation, offeredBefore);
    this.#syncChecks(step, failingBefore, failingServicesOf(this, allocation));
    this.#allocationChanged(step, job, allocation, byServer);
  }

  #askChanged({ NodeID, Ask }: AllocationState, before: Ask): void {
    const slot = this.nodes.slot(NodeID);
    if (slot < 0) return;
    this.nodes.free(slot, before);
    this.nodes.take(slot, Ask);
  }

  /** The service registrations derived from the allocation's current state; undefined if its group declares none. */
  #offered(allocation: AllocationState): Offered | undefined {
    const group = groupOf(allocation.Job, allocation.TaskGroup);
    if (group === undefined || !offersServices(group)) return undefined;
    const node = this.nodes.get(allocation.NodeID);
    const offered: Map<string, ServiceRegistration | undefined> = servicesOf(allocation, node);
    if (logSupports(this.logVersion, "taskShutdown"))
      for (const id of shuttingDownServicesOf(allocation, node).keys()) offered.set(id, undefined);
    return offered;
  }

  /**
   * Registers the allocation's new and changed services, and deregisters those that it no longer offers. Unchanged
   * services are skipped, so that a registration deleted by a user does not reappear.
   */
  #syncServices(step: Step, allocation: AllocationState, before: Offered = NO_SERVICES): void {
    const all = this.#offered(allocation) ?? NO_SERVICES;
    const isWithdrawn = all.size > 0 && logSupports(this.logVersion, "groupEnd") && isWindingDown(allocation);
    const after = isWithdrawn ? NO_SERVICES : all;
    for (const [id, offered] of after) {
      if (offered === undefined || same(offered, before.get(id))) continue;
      const CreateIndex = this.services.byId.get(id)?.CreateIndex ?? step.index;
      const registration = { ...offered, CreateIndex, ModifyIndex: step.index };
      this.services.put(registration);
      step.changes.registrations.set(id, registration);
      step.changes.removedRegistrations.delete(id);
      step.changes.services.add(serviceKey(offered.Namespace, offered.ServiceName));
      step.changes.tables.add("services");
      this.indexes.change("services", step.index);
    }
    for (const id of before.keys()) {
      const known = after.get(id) === undefined ? this.services.byId.get(id) : undefined;
      if (known !== undefined) this.removeService(step, known);
    }
  }

  /** Records changed check results under a separate index, so that lookups which ignore checks are not woken. */
  #syncChecks(step: Step, before: typeof NO_SERVICES, after: typeof NO_SERVICES): void {
    if (before === after) return;
    for (const [id, { Namespace, ServiceName }] of [...before, ...after]) {
      if (before.has(id) && after.has(id)) continue;
      this.services.markChecked(serviceKey(Namespace, ServiceName), step.index);
      step.changes.serviceChecks.add(serviceKey(Namespace, ServiceName));
    }
  }

  removeService(step: Step, registration: ServiceRegistration): void {
    this.services.remove(registration, step.index);
    step.changes.registrations.delete(registration.ID);
    step.changes.removedRegistrations.set(registration.ID, registration);
    step.changes.services.add(serviceKey(registration.Namespace, registration.ServiceName));
    step.changes.tables.add("services");
    this.indexes.delete("services", step.index);
  }

  /** With `counted`, the job summary keeps counting the removed allocation. */
  removeAllocation(step: Step, allocation: AllocationState, counted?: "counted"): void {
    const job = this.jobs.get(allocation.Namespace, allocation.JobID);
    if (this.nodes.isHolder(allocation)) this.#release(step, allocation, allocation.Ask);
    if (job !== undefined && !allocation.terminal) job.liveAllocations -= 1;
    if (job !== undefined && allocation.holdsName) this.#name(job, allocation, -1);
    if (job !== undefined && counted === undefined) this.#count(step, job, allocation, -1);
    if (job !== undefined) {
      job.allocationsIndex = step.index;
      step.changes.jobAllocations.add(job.key);
    }
    for (const service of [...(this.services.byAllocation.get(allocation.ID)?.values() ?? [])]) {
      this.removeService(step, service);
    }
    this.allocations.remove(allocation);
    this.deployments.get(allocation.DeploymentID)?.delete(allocation);
    job?.removeAllocation(allocation);
    this.nodes.removeAllocation(allocation);
    step.changes.removedAllocations.push(allocation);
    step.changes.nodeAllocations.add(allocation.NodeID);
    this.indexes.delete("allocations", step.index);
    this.touch(step, "allocations", allocation.ID);
  }

  putNode(step: Step, node: Node): void {
    const before = this.nodes.get(node.ID);
    const slot = this.nodes.put(node);
    step.changes.nodes.add(node.ID);
    step.changes.attribute(node.ID);
    if (affectsPlacement(before, node)) step.changes.freedClasses.add(this.nodes.className(slot));
    this.touch(step, "nodes", node.ID);
    this.digest.text(node.Status);
  }

  removeNode(step: Step, id: string): void {
    const node = this.nodes.get(id);
    if (node !== undefined) {
      step.changes.removedNodes.set(id, node);
      // A sticky volume may have tied a blocked evaluation to this node.
      step.changes.freedClasses.add(this.nodes.className(this.nodes.slot(id)));
    }
    this.nodes.remove(id);
    step.changes.nodes.add(id);
    step.changes.attribute(id);
    this.indexes.delete("nodes", step.index);
    this.touch(step, "nodes", id);
  }

  /** Only the leader reads the outbox, so no table index advances. */
  putOutboxEntry(pending: OwedCopies): void {
    this.owed.put(pending);
    this.digest.text(pending.JobID);
    this.digest.number(pending.Rollout);
    this.digest.word(pending.Regions.length);
  }

  putQueuedWrite(step: Step, pending: OwedWrite): void {
    const { ID = "", Status = "" } = pending.Queued ?? {};
    this.queuedWrites.set(ID, pending);
    this.touch(step, "queued-writes", ID);
    this.digest.text(Status);
  }

  putFailover(step: Step, key: JobKey, after: JobFailover | undefined): void {
    step.changes.failovers.set(key, { before: this.failovers.get(key), ...step.changes.failovers.get(key), after });
    if (after === undefined) this.failovers.delete(key);
    else this.failovers.set(key, after);
    this.touch(step, "failover", key);
  }

  putSingleton(step: Step, after: SingletonLease): void {
    const key = jobKey(after.Namespace, after.JobID);
    step.changes.singletons.set(key, { before: this.singletons.get(key), ...step.changes.singletons.get(key), after });
    this.singletons.set(key, after);
    this.touch(step, "failover", key);
  }

  removeQueuedWrite(step: Step, id: string): void {
    this.queuedWrites.delete(id);
    this.indexes.delete("queued-writes", step.index);
    this.touch(step, "queued-writes", id);
  }

  putVariable(step: Step, variable: Variable): void {
    this.variables.put(variable);
    step.changes.variables.add(variableKey(variable.Namespace, variable.Path));
    this.touch(step, "variables", variable.Path, Object.keys(variable.Items).length);
    this.digest.text(variable.Namespace);
    if (variable.Lock !== undefined) this.digest.text(variable.Lock.ID);
  }

  removeVariable(step: Step, variable: Variable): void {
    this.variables.remove(variable);
    const key = variableKey(variable.Namespace, variable.Path);
    step.changes.variables.add(key);
    step.changes.removedVariables.set(key, variable);
    this.indexes.delete("variables", step.index);
    this.touch(step, "variables", variable.Path);
  }

  putNamespace(step: Step, namespace: Namespace): void {
    this.namespaces.put(namespace);
    step.changes.namespaces.add(namespace.Name);
    this.touch(step, "namespaces", namespace.Name);
  }

  removeNamespace(step: Step, name: string): void {
    this.namespaces.remove(name);
    step.changes.namespaces.add(name);
    this.indexes.delete("namespaces", step.index);
    this.touch(step, "namespaces", name);
  }

  putNodePool(step: Step, pool: NodePool): void {
    this.nodePools.put(pool);
    step.changes.removedNodePools.delete(pool.Name);
    step.changes.nodePools.add(pool.Name);
    this.touch(step, "node-pools", pool.Name);
    this.digest.text(pool.SchedulerConfiguration?.SchedulerAlgorithm ?? "");
  }

  removeNodePool(step: Step, name: string): void {
    const before = this.nodePools.get(name);
    if (before !== undefined) step.changes.removedNodePools.set(name, before);
    this.nodePools.remove(name);
    step.changes.nodePools.add(name);
    this.indexes.delete("node-pools", step.index);
    this.touch(step, "node-pools", name);
  }

  #hold(job: JobState, allocation: AllocationState, slot: number): void {
    if (slot >= 0 && this.nodes.isHolder(allocation)) this.nodes.hold(slot, allocation.Ask, allocation.Claims);
    if (allocation.terminal) return;
    if (allocation.holdsName) this.#name(job, allocation, 1);
    job.liveAllocations += 1;
  }

  /** Adjusts the number of holders of the allocation's name. There can be two, since a canary shares a name. */
  #name(job: JobState, allocation: AllocationState, by: 1 | -1): void {
    const names = job.namesOf(allocation.TaskGroup);
    if (by === 1) names.add(allocation.NameIndex);
    else names.remove(allocation.NameIndex);
  }

  #release(step: Step, allocation: AllocationState, ask: Ask): void {
    const slot = this.nodes.slot(allocation.NodeID);
    if (slot < 0) return;
    this.nodes.release(slot, ask, allocation.Claims);
    step.changes.freedClasses.add(this.nodes.className(slot));
  }

  #allocationChanged(step: Step, job: JobState | undefined, allocation: AllocationState, byServer: boolean): void {
    if (job !== undefined) {
      job.allocationsIndex = step.index;
      step.changes.jobAllocations.add(job.key);
    }
    step.changes.allocations.add(allocation);
    step.changes.attribute(allocation);
    if (byServer) step.changes.nodeAllocations.add(allocation.NodeID);
    this.touch(step, "allocations", allocation.ID, allocation.NameIndex);
    this.digest.text(allocation.ClientStatus);
    this.digest.text(allocation.DesiredStatus);
  }

  #count(step: Step, job: JobState, allocation: AllocationState, by: 1 | -1): void {
    countAs(groupSummary(this.changeSummary(step, job), allocation.TaskGroup), allocation.ClientStatus, by);
  }

  /** Moves the allocation in the job summary from the client status `before` to its current one. */
  #countChange(step: Step, job: JobState, { TaskGroup, ClientStatus }: AllocationState, before: string): void {
    const group = groupSummary(this.changeSummary(step, job), TaskGroup);
    if (ClientStatus === before) return;
    countAs(group, before, -1);
    countAs(group, ClientStatus, 1);
  }

  /** Counts the job's allocations and children into its summary. The caller must have zeroed the allocation counts. */
  recount(step: Step, job: JobState): void {
    for (const allocation of job.allocations) this.#count(step, job, allocation, 1);
    recountChildren(this, step, job);
  }

  /**
   * Returns the job's summary for modification. The first change in each entry makes a copy, so that readers keep the
   * old value: a long list is streamed in chunks while later entries are applied.
   */
  changeSummary(step: Step, job: JobState): JobSummary {
    if (job.summary.ModifyIndex !== step.index) job.summary = copySummary(job.summary, step.index);
    step.changes.summaries.add(job.key);
    step.changes.tables.add("summaries");
    this.indexes.change("summaries", step.index);
    return job.summary;
  }

  touchScaling(step: Step, job: JobState, group: string): void {
    step.changes.jobScaling.add(job.key);
    this.digest.text(job.key);
    this.digest.text(group);
    this.digest.number(job.scalingIndex);
  }

  /**
   * Recomputes the job's status. Periodic, parameterized and system jobs are running until stopped. Other jobs are
   * running while they have a live allocation or an active deployment, pending while an evaluation is open, then dead.
   */
  refreshStatus(step: Step, job: JobState): void {
    const status = this.#statusOf(job);
    if (status === job.job.Status) return;
    countChild(this, step, job.job, job.job.Status, status);
    job.amend({ Status: status, ModifyIndex: step.index });
    this.touchJob(step, job);
  }

  #statusOf(job: JobState): string {
    const { Stop, Status, Periodic, ParameterizedJob, Dispatched, Type, Namespace, ID } = job.job;
    const standing = Periodic !== undefined || (ParameterizedJob !== undefined && !Dispatched) || Type === "system";
    if (standing && !Stop) return "running";
    if (job.liveAllocations > 0 || this.deployments.latest(Namespace, ID)?.active) return "running";
    const evaluations = this.evaluations.ofJob(Namespace, ID);
    if (evaluations !== undefined && evaluations.open > 0) return "pending";
    // A standby or drained region runs no allocations, but the job is not stopped there.
    const isIdle = (group: TaskGroup) => wantedCount(this, job.job, group) === 0;
    if (!Stop && failsOver(this, job.job) && job.job.TaskGroups.every(isIdle)) return "running";
    // A job without allocations and evaluations is new, unless it was dead and they have been garbage-collected.
    const fresh = job.allocations.size === 0 && (evaluations === undefined || evaluations.ids.size === 0);
    return fresh && !Stop && Status !== "dead" ? "pending" : "dead";
  }
}

/** Compares two registrations derived from an allocation. Neither has its indexes set. */
function same(offered: ServiceRegistration, before: ServiceRegistration | undefined): boolean {
  return before !== undefined && JSON.stringify(offered) === JSON.stringify(before);
}
