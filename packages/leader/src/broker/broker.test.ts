import {
  BrokerAckRequest,
  BrokerAckResponse,
  BrokerDequeueRequest,
  BrokerDequeueResponse,
  BrokerLeave,
  BrokerStatus,
  BrokerTouch,
  SchedulerConfiguration,
} from "@steppe/proto";
import { settle } from "@steppe/runtime/internal";
import { SUBJECTS } from "@steppe/server/internal";
import { describe, expect, test } from "vitest";
import { TestCluster } from "../testing/cluster.ts";

/** A fake worker whose requests the test sends by hand. */
class HandWorker {
  readonly cluster: TestCluster;
  constructor(cluster: TestCluster) {
    this.cluster = cluster;
  }
  async dequeue(WaitMs = 0, WorkerID = "hand", Max = 1, Types = ["service", "batch"]): Promise<BrokerDequeueResponse> {
    const request = BrokerDequeueRequest.encode({ WorkerID, Types, WaitMs, Confirms: true, Max }).finish();
    const answered = this.cluster.client.bus.request(SUBJECTS.dequeue, request, 60_000);
    if (WaitMs === 0) await this.cluster.region.clock.advance(2);
    const response = BrokerDequeueResponse.decode(await answered);
    if (response.Evaluation !== undefined) this.touch(WorkerID);
    return response;
  }
  async answer({ Evaluation, Token }: BrokerDequeueResponse, Done: boolean): Promise<boolean> {
    const request = BrokerAckRequest.encode({ EvalID: Evaluation?.ID ?? "", Token, Done }).finish();
    return BrokerAckResponse.decode(await this.cluster.client.bus.request(SUBJECTS.ack, request, 60_000)).Accepted;
  }
  touch(WorkerID = "hand"): void {
    this.cluster.client.bus.publish(SUBJECTS.touch, BrokerTouch.encode({ WorkerID }).finish());
  }
}

async function led() {
  const cluster = new TestCluster();
  const server = cluster.server("a");
  await cluster.region.clock.advance(100);
  return { cluster, server, hand: new HandWorker(cluster), clock: cluster.region.clock };
}

/** Pauses or resumes the broker, as an operator would. */
function pause(cluster: TestCluster, PauseEvalBroker: boolean) {
  const Config = { ...SchedulerConfiguration.create(), PauseEvalBroker };
  return cluster.write({ $case: "SetSchedulerConfiguration", value: { Config, CheckIndex: false, ModifyIndex: 0 } });
}

describe("broker", () => {
  test("holds a dequeue request while the queue is empty, then sends an empty response", async () => {
    const { hand, clock } = await led();
    const answered = hand.dequeue(400);
    await clock.advance(450);
    expect((await answered).Evaluation).toBeUndefined();
  });

  test("responds to a held request as soon as an evaluation arrives", async () => {
    const { cluster, hand } = await led();
    const answered = hand.dequeue(5_000);
    await settle();
    const id = await cluster.job("web", 1);
    expect(await answered).toMatchObject({ Evaluation: { ID: id }, Term: 1 });
  });

  test("delivers all ready evaluations in one batch, each with its own token", async () => {
    const { cluster, hand } = await led();
    const ids = [await cluster.job("a", 1), await cluster.job("b", 1), await cluster.job("c", 1)];
    const { Evaluation, Token, More } = await hand.dequeue(0, "hand", 16);
    expect([Evaluation?.ID, ...More.map(({ EvalID }) => EvalID)]).toEqual(ids);
    expect(More[1]).toMatchObject({ Namespace: "default", JobID: "c" });
    expect(new Set([Token, ...More.map((it) => it.Token)]).size).toBe(3);
  });

  test("gives a second worker the evaluations that do not fit into the first worker's batch", async () => {
    const { cluster, hand } = await led();
    const answers = [hand.dequeue(5_000, "one", 3), hand.dequeue(5_000, "other", 3)];
    await settle();
    await pause(cluster, true);
    for (const id of ["a", "b", "c", "d"]) await cluster.job(id, 1);
    await pause(cluster, false);
    const given = (await Promise.all(answers)).map(({ Evaluation, More }) => (Evaluation ? 1 + More.length : 0));
    expect(given).toEqual([3, 1]);
  });

  test("gathers evaluations for 50 ms while several are outstanding", async () => {
    const { cluster, hand, clock } = await led();
    for (const id of ["a", "b"]) await cluster.job(id, 1);
    await hand.dequeue(0, "hand", 16);
    const answered = hand.dequeue(5_000, "hand", 16);
    await settle();
    for (const id of ["c", "d"]) await cluster.job(id, 1);
    await clock.advance(50);
    const { Evaluation, More } = await answered;
    expect([Evaluation?.JobID, ...More.map(({ JobID }) => JobID)]).toEqual(["c", "d"]);
  });

  test("does not delay evaluations that arrive one at a time", async () => {
    const { cluster, hand } = await led();
    for (const job of ["a", "b", "c"]) {
      const answered = hand.dequeue(5_000, "hand", 16);
      await settle();
      const id = await cluster.job(job, 1);
      expect((await answered).Evaluation?.ID).toBe(id);
      await endEvaluation(cluster, await answered);
    }
  });

  test("a large job fills a batch", async () => {
    const { cluster, hand } = await led();
    for (const [id, count] of [
      ["a", 60],
      ["b", 60],
      ["c", 1],
    ] as const)
      await cluster.job(id, count);
    expect((await hand.dequeue(0, "hand", 16)).More.map(({ JobID }) => JobID)).toEqual(["b"]);
  });

  test("ends a stopping worker's request, and delivers the next evaluation to another worker", async () => {
    const { cluster, hand } = await led();
    const [leaving, staying] = [hand.dequeue(5_000, "leaving"), hand.dequeue(5_000, "staying")];
    await settle();
    cluster.client.bus.publish(SUBJECTS.leave, BrokerLeave.encode({ WorkerIDs: ["leaving"] }).finish());
    expect((await leaving).Evaluation).toBeUndefined();
    const id = await cluster.job("web", 1);
    expect((await staying).Evaluation?.ID).toBe(id);
  });

  test("holds a dequeue request for at most five seconds", async () => {
    const { hand, clock } = await led();
    const answered = hand.dequeue(4_000_000_000);
    await clock.advance(5_100);
    expect((await answered).Evaluation).toBeUndefined();
  });

  test("delivers nothing while paused, and continues when resumed", async () => {
    const { cluster, hand } = await led();
    await pause(cluster, true);
    const id = await cluster.job("web", 1);
    expect((await hand.dequeue()).Evaluation).toBeUndefined();
    const answered = hand.dequeue(5_000);
    await settle();
    await pause(cluster, false);
    expect((await answered).Evaluation?.ID).toBe(id);
  });

  test("delivers an evaluation that was created before the leader's term", async () => {
    const cluster = new TestCluster();
    const id = await cluster.job("web", 1);
    cluster.server("a");
    await cluster.region.clock.advance(100);
    expect((await new HandWorker(cluster).dequeue()).Evaluation?.ID).toBe(id);
  });

  test("a delivery's wait index covers the last change to the job's allocations", async () => {
    const { cluster, hand } = await led();
    await cluster.nodes(1);
    await cluster.job("web", 2);
    const worker = cluster.worker("w");
    await settle();
    await cluster.region.clock.advance(100);
    await Promise.all([worker.worker.stop(), cluster.region.clock.advance(6_000)]);
    const planned = cluster.client.view.jobs.get("default", "web")?.allocationsIndex ?? 0;
    await cluster.write({
      $case: "EvaluateJob",
      value: { Namespace: "default", JobID: "web", ForceReschedule: false },
    });
    expect(planned).toBeGreaterThan(0);
    expect((await hand.dequeue()).WaitIndex).toBeGreaterThanOrEqual(planned);
  });

  test("redelivers an acknowledged evaluation that has not ended in the log", async () => {
    const { cluster, hand, clock } = await led();
    const id = await cluster.job("web", 1);
    const delivery = await hand.dequeue();
    const accepted = hand.answer(delivery, true);
    await touchFor(hand, clock, 6);
    expect(await accepted).toBe(false);
    await clock.advance(1_100);
    expect((await hand.dequeue()).Evaluation?.ID).toBe(id);
  });

  test("accepts an early acknowledgement once the leader applies the evaluation's end", async () => {
    const { cluster, server, hand } = await led();
    await cluster.job("web", 1);
    const delivery = await hand.dequeue();
    server.member.lagging = true;
    await endEvaluation(cluster, delivery);
    const accepted = hand.answer(delivery, true);
    await settle();
    server.member.lagging = false;
    server.member.catchUp();
    expect(await accepted).toBe(true);
  });

  test("fails an evaluation after three nacks, and creates a delayed follow-up", async () => {
    const { cluster, hand, clock } = await led();
    const id = await cluster.job("web", 1);
    for (let n = 0; n < 3; n++) {
      const delivery = await hand.dequeue();
      expect(delivery.Evaluation?.ID).toBe(id);
      expect(await hand.answer(delivery, false)).toBe(true);
      await clock.advance(21_000);
    }
    const [failed, followUp] = cluster.evaluationsOf("web");
    expect(failed).toMatchObject({ Status: "failed", StatusDescription: "evaluation reached delivery limit (3)" });
    expect(followUp).toMatchObject({ Status: "pending", TriggeredBy: "failed-follow-up", PreviousEval: id });
    expect(failed?.NextEval).toBe(followUp?.ID);
    expect((await hand.dequeue()).Evaluation).toBeUndefined();
    await clock.advance(6 * 60_000);
    expect((await hand.dequeue()).Evaluation?.ID).toBe(followUp?.ID);
  });

  test("creates no follow-up for a failed evaluation of a purged job", async () => {
    const { cluster, hand, clock } = await led();
    await cluster.job("web", 1);
    await cluster.write({
      $case: "DeregisterJob",
      value: { Namespace: "default", JobID: "web", Purge: true, EvalPriority: 0, NoShutdownDelay: false },
    });
    for (let n = 0; n < 3; n++) {
      await hand.answer(await hand.dequeue(), false);
      await clock.advance(21_000);
    }
    expect(
      cluster
        .evaluationsOf("web")
        .map(({ Status }) => Status)
        .sort(),
    ).toEqual(["complete", "failed"]);
  });

  test("cancels all but the newest of a job's waiting evaluations", async () => {
    const { cluster, hand } = await led();
    await cluster.job("web", 1);
    const delivery = await hand.dequeue();
    for (let count = 2; count < 5; count++) await cluster.job("web", count);
    await endEvaluation(cluster, delivery);
    await settle();
    const statuses = cluster.evaluationsOf("web").map(({ Status }) => Status);
    expect(statuses).toEqual(["complete", "canceled", "canceled", "pending"]);
    expect(cluster.evaluationsOf("web")[1]?.StatusDescription).toBe("canceled after more recent eval was processed");
    expect((await hand.dequeue()).Evaluation?.ID).toBe(cluster.evaluationsOf("web")[3]?.ID);
  });

  test("ends held requests and stops serving when leadership ends", async () => {
    const { server, hand } = await led();
    const answered = hand.dequeue(5_000);
    await settle();
    await server.leadership.stop();
    expect((await answered).Evaluation).toBeUndefined();
    await expect(hand.dequeue(1)).rejects.toThrow(/no responders on/);
    expect(server.duties.brokerStats()).toBeUndefined();
  });
});

async function touchFor(hand: HandWorker, clock: { advance(ms: number): Promise<void> }, seconds: number) {
  for (let n = 0; n < seconds; n++) {
    hand.touch();
    await clock.advance(1_000);
  }
}

/** Marks the evaluation as complete in the log, like a plan with nothing to place. */
async function endEvaluation(cluster: TestCluster, { Evaluation }: BrokerDequeueResponse): Promise<void> {
  const term = cluster.client.view.lease?.Term ?? 0;
  if (Evaluation === undefined) throw new Error("nothing was delivered");
  const Evaluations = [{ ...Evaluation, Status: "complete" }];
  await cluster.write({ $case: "UpsertEvaluations", value: { Term: term, Evaluations } });
}

describe("broker status", () => {
  async function statusOf(cluster: TestCluster): Promise<BrokerStatus> {
    const answered = cluster.client.bus.request(SUBJECTS.status, new Uint8Array(), 60_000);
    await cluster.region.clock.advance(250);
    return BrokerStatus.decode(await answered);
  }

  test("counts the silence from the start of the term until a worker is heard", async () => {
    const { cluster, clock } = await led();
    await clock.advance(4_000);
    const { HasHeard, SilenceMs } = await statusOf(cluster);
    expect([HasHeard, SilenceMs >= 4_000]).toEqual([false, true]);
  });

  test("does not take the open request of a dead worker for a sign of life", async () => {
    const { cluster, hand, clock } = await led();
    void hand.dequeue(5_000);
    await clock.advance(3_000);
    const { HasHeard, SilenceMs } = await statusOf(cluster);
    expect([HasHeard, SilenceMs >= 3_000]).toEqual([true, true]);
  });

  test("ends the open request of an idle worker, and hears it ask again", async () => {
    const { cluster, hand, clock } = await led();
    void hand.dequeue(5_000).then(() => hand.dequeue(5_000));
    await clock.advance(3_000);
    const Workers = [{ Name: "hand", Silence: 0, Silent: false }];
    expect(await statusOf(cluster)).toEqual({ HasHeard: true, SilenceMs: 0, UnservedTypes: [], Workers });
  });

  test("lists each process once, marks a silent one, and forgets it after five minutes", async () => {
    const { cluster, hand, clock } = await led();
    const listed = async () => (await statusOf(cluster)).Workers.map(({ Name, Silent }) => [Name, Silent]);
    void hand.dequeue(5_000, "b.eu/0/7");
    await clock.advance(5_100);
    for (const id of ["a.eu/0/1", "a.eu/1/2"]) hand.touch(id);
    expect(await listed()).toEqual([
      ["a.eu", false],
      ["b.eu", true],
    ]);
    await clock.advance(296_000);
    expect(await listed()).toEqual([["a.eu", true]]);
  });

  test("hears a busy worker by its keep-alives", async () => {
    const { cluster, hand, clock } = await led();
    await clock.advance(3_000);
    hand.touch();
    await clock.advance(10);
    expect((await statusOf(cluster)).SilenceMs).toBeLessThan(100);
  });

  test("names a type whose evaluations wait, only while an idle worker does not ask for it", async () => {
    const { cluster, hand, clock } = await led();
    await cluster.job("web", 1);
    await clock.advance(5_000);
    expect((await statusOf(cluster)).UnservedTypes).toEqual([]);

    void hand.dequeue(5_000, "hand", 1, ["batch"]);
    await clock.advance(10);
    expect((await statusOf(cluster)).UnservedTypes).toEqual(["service"]);
  });
});
