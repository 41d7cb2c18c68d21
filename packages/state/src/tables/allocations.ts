import { groupResources } from "@steppe/model";
import type {
  AllocDeploymentStatus,
  AllocMetric,
  AllocNetworkStatus,
  Claims,
  FailingChecks,
  Job,
  RescheduleTracker,
  ResolvedService,
  TaskGroup,
} from "@steppe/proto";
import { type PackedClaims, packClaims, unpackClaims } from "./claims.ts";
import type { Health } from "./healths.ts";
import { type Indexed, LazyIndexes } from "./lazy-indexes.ts";
import { NO_TASKS, type PackedTasks, type TaskStates, unpackTasks } from "./task-forms.ts";

/** The resources that one allocation of a group takes from its node. `cpu` is in MHz. */
export interface Ask {
  readonly cpu: number;
  readonly memoryMb: number;
  readonly diskMb: number;
  /** Reserved cores. Each also counts against the node's CPU, at that node's MHz per core. */
  readonly cores: number;
}

/** The fields that few allocations set. The other allocations share one default object. Never changed in place. */
export interface RareFields {
  readonly DesiredDescription: string;
  readonly NetworkStatus: AllocNetworkStatus | undefined;
  readonly FailingChecks: FailingChecks | undefined;
  readonly Services: readonly ResolvedService[];
  readonly PreviousAllocation: string;
  readonly NextAllocation: string;
  readonly FollowupEvalID: string;
  readonly RescheduleTracker: RescheduleTracker | undefined;
  readonly ForceReschedule: boolean;
  /** The allocation's tasks are stopped without their shutdown delay. */
  readonly NoShutdownDelay: boolean;
  /** The allocation is marked for migration off its node. */
  readonly Migrate: boolean;
  /** The log time at which the allocation was marked disconnected; 0 if never, or once the scheduler reconnects it. */
  readonly UnknownSince: number;
  /** The allocation may be replaced although it failed within a deployment. */
  readonly Reschedule: boolean;
  /** The IDs of the allocations that were evicted to make room for this one. */
  readonly PreemptedAllocations: readonly string[];
  readonly PreemptedByAllocation: string;
}

const RARE_DEFAULTS: RareFields = Object.freeze({
  DesiredDescription: "",
  NetworkStatus: undefined,
  FailingChecks: undefined,
  Services: [],
  PreviousAllocation: "",
  NextAllocation: "",
  FollowupEvalID: "",
  RescheduleTracker: undefined,
  ForceReschedule: false,
  NoShutdownDelay: false,
  Migrate: false,
  UnknownSince: 0,
  Reschedule: false,
  PreemptedAllocations: [],
  PreemptedByAllocation: "",
});

const RARE_NAMES = Object.keys(RARE_DEFAULTS) as (keyof RareFields)[];
let lastRare = RARE_DEFAULTS;

/** Reuses the last object if it is equal. A stop amends all allocations of a job alike, and must not grow the state. */
function sharedRare(rare: RareFields): RareFields {
  if (RARE_NAMES.some((name) => rare[name] !== lastRare[name])) lastRare = rare;
  return lastRare;
}

/** The index and log time (Unix nanoseconds) of a write. All writes of one command share the object. */
export interface Moment {
  readonly index: number;
  readonly time: number;
}

/** The immutable fields shared by all allocations that one plan places for one group. */
export interface Origin {
  readonly TaskGroup: string;
  readonly EvalID: string;
  readonly Metrics: AllocMetric | undefined;
  readonly moment: Moment;
}

/**
 * An allocation in memory. There may be millions, so common values are shared: the `Job` version, the `Ask`, the
 * `Origin`, the `Moment` of the last change, and the task states apart from their timestamps. Fields that few
 * allocations set are in `RareFields`. Field names match the API's where it has the field.
 */
export class AllocationState {
  readonly ID: string;
  Job: Job;
  readonly NameIndex: number;
  readonly NodeID: string;
  Ask: Ask;
  DesiredStatus = "run";
  ClientStatus = "pending";
  ClientDescription = "";
  /** Empty outside deployments. */
  DeploymentID = "";
  Score = 0;
  /** The index of the last change made by the server. The node agent's reports do not advance it. */
  AllocModifyIndex: number;
  readonly #origin: Origin;
  #modified: Moment;
  #claims: PackedClaims | undefined = undefined;
  #form: TaskStates = NO_TASKS;
  #times: PackedTasks["times"] = undefined;
  #rare: RareFields = RARE_DEFAULTS;
  #health: Health | undefined = undefined;
  #healthTime = 0;

  constructor(id: string, job: Job, ask: Ask, nameIndex: number, nodeId: string, origin: Origin) {
    this.ID = id;
    this.Job = job;
    this.NameIndex = nameIndex;
    this.NodeID = nodeId;
    this.Ask = ask;
    this.#origin = origin;
    this.#modified = origin.moment;
    this.AllocModifyIndex = origin.moment.index;
  }

  /** A copy that later changes do not affect. Assigns field by field for speed: events need a copy of every change. */
  copy(): AllocationState {
    const copy = new AllocationState(this.ID, this.Job, this.Ask, this.NameIndex, this.NodeID, this.#origin);
    copy.DesiredStatus = this.DesiredStatus;
    copy.ClientStatus = this.ClientStatus;
    copy.ClientDescription = this.ClientDescription;
    copy.DeploymentID = this.DeploymentID;
    copy.Score = this.Score;
    copy.AllocModifyIndex = this.AllocModifyIndex;
    copy.#modified = this.#modified;
    copy.#claims = this.#claims;
    copy.#form = this.#form;
    copy.#times = this.#times;
    copy.#rare = this.#rare;
    copy.#health = this.#health;
    copy.#healthTime = this.#healthTime;
    return copy;
  }

  get TaskGroup(): string {
    return this.#origin.TaskGroup;
  }

  get EvalID(): string {
    return this.#origin.EvalID;
  }

  get Metrics(): AllocMetric | undefined {
    return this.#origin.Metrics;
  }

  get CreateIndex(): number {
    return this.#origin.moment.index;
  }

  get CreateTime(): number {
    return this.#origin.moment.time;
  }

  get ModifyIndex(): number {
    return this.#modified.index;
  }

  get ModifyTime(): number {
    return this.#modified.time;
  }

  modifiedAt(moment: Moment): void {
    this.#modified = moment;
  }

  /** The ports, devices and cores assigned at placement; undefined if none were requested. Unpacked on each read. */
  get Claims(): Claims | undefined {
    return this.#claims && unpackClaims(this.#claims);
  }

  /** Sets the claims. Call once, before the allocation is added to the state. */
  claim(claims: Claims | undefined): void {
    this.#claims = claims && packClaims(claims);
  }

  /** Unpacked into new objects on each read. */
  get TaskStates(): TaskStates {
    return unpackTasks({ form: this.#form, times: this.#times });
  }

  /** `TaskStates` without the cost of unpacking. Each timestamp is only a flag: 0 if unset, 1 if set. */
  get TaskForms(): TaskStates {
    return this.#form;
  }

  report({ form, times }: PackedTasks): void {
    this.#form = form;
    this.#times = times;
  }

  /** Allocates a new object on each read. */
  get DeploymentStatus(): AllocDeploymentStatus | undefined {
    return this.#health && { ...this.#health, Timestamp: this.#healthTime };
  }

  /** `time`: unix nanoseconds. */
  setHealth(health: Health | undefined, time: number): void {
    this.#health = health;
    this.#healthTime = time;
  }

  get isCanary(): boolean {
    return this.#health?.Canary === true;
  }

  /** The `ModifyIndex` of the allocation's deployment status; 0 if it has none. */
  get healthIndex(): number {
    return this.#health?.ModifyIndex ?? 0;
  }

  /** Undefined until the allocation's health is reported. */
  get isHealthy(): boolean | undefined {
    return this.#health?.Healthy;
  }

  /** Updates rarely set fields. Their object may be shared, so it is copied on write. */
  amend(fields: Partial<RareFields>): void {
    const before = this.#rare;
    const names = Object.keys(fields) as (keyof RareFields)[];
    if (names.some((name) => fields[name] !== before[name])) this.#rare = sharedRare({ ...before, ...fields });
  }

  get DesiredDescription(): string {
    return this.#rare.DesiredDescription;
  }

  get NetworkStatus(): AllocNetworkStatus | undefined {
    return this.#rare.NetworkStatus;
  }

  get FailingChecks(): FailingChecks | undefined {
    return this.#rare.FailingChecks;
  }

  get Services(): readonly ResolvedService[] {
    return this.#rare.Services;
  }

  get PreviousAllocation(): string {
    return this.#rare.PreviousAllocation;
  }

  get NextAllocation(): string {
    return this.#rare.NextAllocation;
  }

  get FollowupEvalID(): string {
    return this.#rare.FollowupEvalID;
  }

  get RescheduleTracker(): RescheduleTracker | undefined {
    return this.#rare.RescheduleTracker;
  }

  get ForceReschedule(): boolean {
    return this.#rare.ForceReschedule;
  }

  get Migrate(): boolean {
    return this.#rare.Migrate;
  }

  get NoShutdownDelay(): boolean {
    return this.#rare.NoShutdownDelay;
  }

  get UnknownSince(): number {
    return this.#rare.UnknownSince;
  }

  get Reschedule(): boolean {
    return this.#rare.Reschedule;
  }

  get PreemptedAllocations(): readonly string[] {
    return this.#rare.PreemptedAllocations;
  }

  get PreemptedByAllocation(): string {
    return this.#rare.PreemptedByAllocation;
  }

  get Namespace(): string {
    return this.Job.Namespace;
  }

  get JobID(): string {
    return this.Job.ID;
  }

  get Name(): string {
    return `${this.Job.ID}.${this.TaskGroup}[${this.NameIndex}]`;
  }

  /** Whether the servers have stopped the allocation or know that it has ended. It then holds no name. */
  get terminal(): boolean {
    return this.DesiredStatus !== "run" || this.clientTerminal;
  }

  /** Whether the servers have stopped the allocation, and its tasks may still run. */
  get isStopping(): boolean {
    return this.DesiredStatus !== "run" && !this.clientTerminal;
  }

  /**
   * Whether the allocation keeps others from taking its name. While its node is disconnected, a replacement may take
   * the name, and the scheduler picks which of the two stays when the node returns.
   */
  get holdsName(): boolean {
    return !this.terminal && this.UnknownSince === 0;
  }

  get clientTerminal(): boolean {
    return this.ClientStatus === "complete" || this.ClientStatus === "failed" || this.ClientStatus === "lost";
  }
}

const asks = new WeakMap<TaskGroup, Ask>();

/** The resources that one allocation of the group needs, cached per job version. */
export function askOf(group: TaskGroup): Ask {
  let ask = asks.get(group);
  if (ask === undefined) {
    const { cpu, memoryMb, diskMb, cores } = groupResources(group);
    ask = { cpu, memoryMb, diskMb, cores };
    asks.set(group, ask);
  }
  return ask;
}

/** Jobs with more groups get an index by name. Without it, looking up each of thousands of groups is quadratic. */
const FEW_GROUPS = 16;

const groupsByName = new WeakMap<readonly TaskGroup[], ReadonlyMap<string, TaskGroup>>();

/** Finds a group by name. The index is cached, so `TaskGroups` must never change, as is true of stored jobs. */
export function groupOf({ TaskGroups }: Job, name: string): TaskGroup | undefined {
  if (TaskGroups.length <= FEW_GROUPS) return TaskGroups.find((group) => group.Name === name);
  let byName = groupsByName.get(TaskGroups);
  if (byName === undefined) {
    // Reversed so that the first group with a name wins, as with `find` above.
    byName = new Map(TaskGroups.toReversed().map((group) => [group.Name, group]));
    groupsByName.set(TaskGroups, byName);
  }
  return byName.get(name);
}

/** Allocations by ID. `JobState` and `NodeTable` index them by job and node. There is no index by evaluation. */
export class AllocationTable {
  readonly byId: Map<string, AllocationState> = new Map();
  /** Allocations change in place, so an index may depend only on what never changes, such as ID and name. */
  readonly #indexes = new LazyIndexes(this.byId);
  readonly indexed: Indexed<AllocationState>["indexed"] = (kind) => this.#indexes.of(kind);

  get(id: string): AllocationState | undefined {
    return this.byId.get(id);
  }

  add(allocation: AllocationState): void {
    this.#indexes.replace(undefined, allocation);
    this.byId.set(allocation.ID, allocation);
  }

  remove(allocation: AllocationState): void {
    if (this.byId.delete(allocation.ID)) this.#indexes.replace(allocation, undefined);
  }
}
