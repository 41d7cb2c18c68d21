import { SECOND } from "@steppe/model";
import { mockJob, mockNode } from "@steppe/model/internal";
import {
  FailDeployment,
  type Job,
  MoveDeployment,
  Multiregion,
  RegisterCopy,
  ScaleJob,
  TaskState,
  type UpdateStrategy,
} from "@steppe/proto";
import { type AllocationView, groupOf } from "@steppe/state";
import { World } from "./world.ts";

/**
 * One region of a job with failover. The test plays the other regions. Each step also processes all due evaluations.
 */
export class FailoverWorld extends World {
  readonly job: Job;
  /** Empty for a multiregion job without failover. */
  meta: Job["Meta"] = { steppe_failover_after: "10s" };

  constructor(count: number, update: Partial<UpdateStrategy> = {}, seed = 1, job: Job = mockJob()) {
    super(seed);
    this.job = job;
    this.addNodes(...Array.from({ length: 4 }, (_, i) => mockNode({}, i)));
    this.job.Multiregion = Multiregion.create({ Regions: [{ Name: "us" }, { Name: "eu" }] });
    for (const group of this.job.TaskGroups) {
      group.Count = count;
      Object.assign(group.Update ?? {}, update);
      const policy = { Attempts: 0, Interval: 0, Delay: 5 * SECOND, DelayFunction: "constant", Unlimited: true };
      Object.assign(group.ReschedulePolicy ?? {}, policy);
    }
  }

  get status(): string {
    return this.deployment(this.job).Status;
  }

  /** The job version of each live allocation, sorted. */
  get versions(): number[] {
    return this.live(this.job)
      .map(({ Job }) => Job.Version)
      .sort();
  }

  /** Registers a version that replaces every allocation. */
  submit(): this {
    const Job = { ...this.job, Meta: { ...this.meta, build: String(this.state.index) } };
    const value = RegisterCopy.create({ Register: { Job }, Rollout: this.state.index, First: true });
    this.run({ $case: "RegisterCopy", value });
    return this.#settled();
  }

  scale(Count: number): this {
    const value = ScaleJob.create({ Namespace: "default", JobID: this.job.ID, Group: "web", Count });
    const { Refusal } = this.run({ $case: "ScaleJob", value });
    if (Refusal !== undefined) throw new Error(Refusal.Message);
    return this.#settled();
  }

  extra(count: number): this {
    this.setExtra(this.job, count);
    return this.#settled();
  }

  /** Does nothing unless the deployment has the status `From`. */
  move(From: string, Status: string): this {
    const value = MoveDeployment.create({ DeploymentID: this.deployment(this.job).ID, From, Status });
    this.run({ $case: "MoveDeployment", value });
    return this.#settled();
  }

  takeTurn(): this {
    return this.move("pending", "running");
  }

  /** Records that another region has proved the newest version. */
  prove(): this {
    const { ID: DeploymentID, Status } = this.deployment(this.job);
    const value = MoveDeployment.create({ DeploymentID, From: Status, Status, Proved: true });
    this.run({ $case: "MoveDeployment", value });
    return this.#settled();
  }

  /** Ends a deployment that waits for the other regions, which have then proved the version. */
  succeed(): this {
    return this.status === "blocked" ? this.prove().move("blocked", "successful") : this;
  }

  fail(): this {
    this.run({ $case: "FailDeployment", value: FailDeployment.create({ DeploymentID: this.deployment(this.job).ID }) });
    return this.#settled();
  }

  /** Reports new allocations as healthy. Like the deployment watcher, evaluates only if one is in the deployment. */
  turnHealthy(): this {
    const news = this.live(this.job).filter(({ isHealthy }) => isHealthy === undefined);
    for (const allocation of news) this.reportRunning(allocation, {}, true);
    if (news.some(({ DeploymentID }) => DeploymentID === this.deployment(this.job).ID)) this.evaluate(this.job);
    return this.#settled();
  }

  /** Reports that all of the allocation's tasks have just started. */
  reportRunning(allocation: AllocationView, state: Partial<TaskState>, isHealthy?: boolean): void {
    const running = TaskState.create({ State: "running", StartedAt: this.now, ...state });
    const tasks = groupOf(allocation.Job, allocation.TaskGroup)?.Tasks ?? [];
    this.report(allocation, "running", Object.fromEntries(tasks.map(({ Name }) => [Name, running])), isHealthy);
  }

  /** Lets the rollout succeed here and in all other regions. */
  finish(): this {
    for (let rounds = 0; this.status !== "successful"; rounds++) {
      if (rounds > 100) throw new Error(`the deployment hangs: ${JSON.stringify(this.deployment(this.job))}`);
      this.now += 10 * SECOND;
      this.promote(this.job);
      this.takeTurn().move("paused", "running").turnHealthy().succeed();
    }
    return this;
  }

  #settled(): this {
    this.settle();
    return this;
  }
}
