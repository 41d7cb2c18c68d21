import { mockJob, mockNode } from "@steppe/model/internal";
import type { Command, Evaluation, Job, Outcome, Plan } from "@steppe/proto";
import { Worker } from "@steppe/worker/internal";
import { LeaderDuties, type LeaderOptions } from "../duties.ts";
import { Leadership, type OnGain } from "../lease/lease.ts";
import { firstFit } from "./first-fit.ts";
import { type Member, TestRegion } from "./region.ts";

export interface TestServer {
  readonly member: Member;
  readonly leadership: Leadership;
  readonly duties: LeaderDuties;
}

export interface TestWorker {
  readonly member: Member;
  readonly worker: Worker;
}

/** A test region with servers and workers, and shortcuts for common writes and reads. */
export class TestCluster {
  readonly region: TestRegion = new TestRegion();
  /** A replica that runs no server or worker, through which tests read the state and propose commands. */
  readonly client: Member = this.region.member("client");

  /**
   * Starts a server that competes for leadership, and runs the leader's duties while it leads. By default, nodes need
   * not send heartbeats.
   */
  server(
    name: string,
    options: LeaderOptions = { heartbeat: { ttlMinMs: 1e9, failoverMs: 1e9 } },
    otherDuties?: (member: Member, ...term: Parameters<OnGain>) => Promise<unknown>,
  ): TestServer {
    const member = this.region.member(name);
    const duties = new LeaderDuties({ ...member, view: member.view }, options);
    const lease = { holder: name, address: `${name}:4647`, httpAddress: `${name}:4646` };
    const leadership = new Leadership(lease, member, async (term, signal) => {
      await Promise.all([duties.run(term, signal), otherDuties?.(member, term, signal)]);
    });
    leadership.start();
    return { member, leadership, duties };
  }

  /** Starts a worker. Unless `schedule` is given, it schedules by first fit, beginning at node number `from`. */
  worker(name: string, options: { from?: number; pipeline?: number; schedule?: Schedule } = {}): TestWorker {
    const member = this.region.member(name);
    const { from = 0, pipeline = 4, schedule } = options;
    const place = (evaluation: Evaluation) => firstFit(member.view, evaluation, member.random, from);
    const worker = new Worker(
      { name, pipeline },
      {
        ...member,
        view: member.view,
        schedule: (evaluation) => schedule?.(evaluation, () => place(evaluation), member) ?? place(evaluation),
        splitPlan: (plan) => [plan],
      },
    );
    worker.start();
    return { member, worker };
  }

  async write(kind: NonNullable<Command["Kind"]>): Promise<Outcome> {
    return await this.client.propose(kind);
  }

  /** Registers `count` nodes, each with room for seven allocations of a job created by `job()`. */
  async nodes(count: number, from = 0): Promise<void> {
    for (let n = from; n < from + count; n++) {
      await this.write({ $case: "RegisterNode", value: { Node: mockNode({}, n) } });
    }
  }

  /** Registers a service job with `count` allocations, and resolves with the ID of its evaluation. */
  async job(id: string, count: number, fields: Partial<Job> = {}): Promise<string> {
    const job = mockJob({ ID: id, Name: id });
    for (const group of job.TaskGroups) group.Count = count;
    return await this.register({ ...job, ...fields });
  }

  async register(Job: Job): Promise<string> {
    const command = { Job, EnforceIndex: false, JobModifyIndex: 0, EvalPriority: 0 };
    const kept = { PreserveCounts: false, PreserveResources: false, Submission: undefined, CheckPlace: false };
    return (await this.write({ $case: "RegisterJob", value: { ...command, ...kept } })).EvalID;
  }

  evaluation(id: string): Evaluation {
    const found = this.client.view.evaluations.get(id);
    if (found === undefined) throw new Error(`no evaluation ${id}`);
    return found;
  }

  evaluationsOf(jobId: string): Evaluation[] {
    const ids = this.client.view.evaluations.ofJob("default", jobId)?.ids ?? [];
    return [...ids].map((id) => this.evaluation(id));
  }

  live(jobId: string): number {
    return this.client.view.jobs.get("default", jobId)?.liveAllocations ?? 0;
  }
}

/** Overrides a test worker's scheduler. Calling `place`, or returning undefined, gives the default first-fit plan. */
export type Schedule = (evaluation: Evaluation, place: () => Plan, member: Member) => Plan | undefined;
