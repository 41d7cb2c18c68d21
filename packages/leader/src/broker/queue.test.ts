import { Evaluation } from "@steppe/proto";
import { describe, expect, test } from "vitest";
import { EvaluationQueue, QUEUE_LIMITS, restMs } from "./queue.ts";

const ALL = ["service", "batch", "system", "sysbatch"];

function evaluation(id: string, fields: Partial<Evaluation> = {}): Evaluation {
  const base = { ID: id, Namespace: "default", JobID: `job-${id}`, Type: "service", Priority: 50, Status: "pending" };
  return Evaluation.create({ ...base, ...fields });
}

function filled(...evaluations: Evaluation[]): EvaluationQueue {
  const queue = new EvaluationQueue();
  for (const each of evaluations) queue.enqueue(each);
  return queue;
}

/** Dequeues and confirms all ready evaluations at time 0, with the tokens `token-0`, `token-1` and so on. Returns their IDs. */
function drain(queue: EvaluationQueue, types = ALL): string[] {
  const ids: string[] = [];
  for (let n = 0; ; n++) {
    const next = queue.dequeue(types, "worker", `token-${n}`, 0);
    if (next === undefined) return ids;
    queue.touch("worker", 0);
    ids.push(next.ID);
  }
}

describe("evaluation queue, order", () => {
  test("the highest priority is delivered first, regardless of type", () => {
    const queue = filled(
      evaluation("low", { Priority: 10, CreateIndex: 1 }),
      evaluation("high", { Priority: 90, CreateIndex: 3, Type: "batch" }),
      evaluation("middle", { Priority: 50, CreateIndex: 2, Type: "system" }),
    );
    expect(drain(queue)).toEqual(["high", "middle", "low"]);
  });

  test("among equal priorities the oldest is delivered first, regardless of type", () => {
    const queue = filled(
      evaluation("third", { CreateIndex: 3 }),
      evaluation("first", { CreateIndex: 1, Type: "batch" }),
      evaluation("second", { CreateIndex: 2 }),
    );
    expect(drain(queue)).toEqual(["first", "second", "third"]);
  });

  test("a worker gets only the types that it requests", () => {
    const queue = filled(evaluation("a"), evaluation("b", { Type: "batch" }));
    expect(drain(queue, ["batch"])).toEqual(["b"]);
    expect(drain(queue, ["system"])).toEqual([]);
  });
});

describe("evaluation queue, one evaluation per job", () => {
  const older = evaluation("older", { JobID: "web", CreateIndex: 2 });
  const newer = evaluation("newer", { JobID: "web", CreateIndex: 3 });
  const first = evaluation("first", { JobID: "web", CreateIndex: 1 });

  test("an evaluation that is enqueued twice is delivered once", () => {
    expect(drain(filled(first, first))).toEqual(["first"]);
  });

  test("only one evaluation of a job is outstanding at a time", () => {
    const queue = filled(first, older);
    expect(drain(queue)).toEqual(["first"]);
    queue.ack("first", "token-0");
    expect(drain(queue)).toEqual(["older"]);
  });

  test("the same job ID in two namespaces counts as two jobs", () => {
    expect(drain(filled(first, evaluation("other", { JobID: "web", Namespace: "blue" })))).toHaveLength(2);
  });

  test("after an ack, the newest waiting evaluation is next and supersedes the others", () => {
    const queue = filled(first, older, newer);
    drain(queue);
    queue.ack("first", "token-0");
    expect(queue.takeSuperseded().map(({ ID }) => ID)).toEqual(["older"]);
    expect(queue.takeSuperseded()).toEqual([]);
    expect(drain(queue)).toEqual(["newer"]);
  });

  test("a waiting evaluation of higher priority goes before a newer one", () => {
    const queue = filled(first, { ...older, Priority: 80 }, newer);
    drain(queue);
    queue.ack("first", "token-0");
    expect(drain(queue)).toEqual(["older"]);
  });

  test("waiting evaluations of another scheduler type are not superseded", () => {
    const queue = filled(first, { ...older, Type: "batch" }, newer);
    drain(queue);
    queue.ack("first", "token-0");
    expect(queue.takeSuperseded()).toEqual([]);
    expect(drain(queue)).toEqual(["newer"]);
    queue.ack("newer", "token-0");
    expect(drain(queue)).toEqual(["older"]);
  });

  test("an evaluation that ends while waiting is not delivered", () => {
    const queue = filled(first, older);
    queue.settle("older");
    drain(queue);
    queue.ack("first", "token-0");
    expect(drain(queue)).toEqual([]);
  });

  test("an evaluation that ends while outstanding releases the job's next evaluation", () => {
    const queue = filled(first, older);
    drain(queue);
    queue.settle("first");
    expect(drain(queue)).toEqual(["older"]);
    expect(queue.ack("first", "token-0")).toBe(false);
  });

  test("an evaluation enqueued again while outstanding is requeued on ack", () => {
    const queue = filled(first);
    drain(queue);
    queue.enqueue(first);
    queue.ack("first", "token-0");
    expect(drain(queue)).toEqual(["first"]);
  });

  test("an evaluation enqueued again while outstanding is redelivered only once after a nack", () => {
    const queue = filled(first);
    drain(queue);
    queue.enqueue(first);
    queue.nack("first", "token-0", 0);
    queue.advance(1_000);
    expect(drain(queue)).toEqual(["first"]);
    queue.ack("first", "token-0");
    expect(drain(queue)).toEqual([]);
  });
});

describe("evaluation queue, deliveries", () => {
  test("an ack or nack with the wrong token is refused", () => {
    const queue = filled(evaluation("a"));
    drain(queue);
    expect([queue.ack("a", "forged"), queue.nack("a", "forged", 0), queue.ack("b", "token-0")]).toEqual([
      false,
      false,
      false,
    ]);
    expect(queue.holds("a", "token-0")).toBe(true);
  });

  test.each([
    [1, 1_000],
    [2, 20_000],
    [3, 40_000],
  ])("a nack of delivery %i causes a backoff of %i ms", (deliveries, expected) => {
    expect(restMs(deliveries)).toBe(expected);
  });

  test("a nacked evaluation is redelivered only after its backoff", () => {
    const queue = filled(evaluation("a"));
    drain(queue);
    queue.nack("a", "token-0", 500);
    expect(queue.nextDueMs()).toBe(1_500);
    queue.advance(1_499);
    expect(drain(queue)).toEqual([]);
    queue.advance(1_500);
    expect(drain(queue)).toEqual(["a"]);
  });

  test("an evaluation in backoff holds back the job's other evaluations", () => {
    const queue = filled(evaluation("a", { JobID: "web" }), evaluation("b", { JobID: "web", CreateIndex: 9 }));
    drain(queue);
    queue.nack("a", "token-0", 0);
    expect(drain(queue)).toEqual([]);
  });

  test("a third nack fails the evaluation, which holds back its job until it is settled", () => {
    const queue = filled(evaluation("a", { JobID: "web" }), evaluation("b", { JobID: "web", CreateIndex: 9 }));
    let nowMs = 0;
    for (let n = 0; n < 3; n++) {
      expect(queue.dequeue(ALL, "worker", "token", nowMs)?.ID).toBe("a");
      queue.touch("worker", nowMs);
      queue.nack("a", "token", nowMs);
      nowMs += 60_000;
      queue.advance(nowMs);
    }
    expect(queue.takeFailing().map(({ ID }) => ID)).toEqual(["a"]);
    expect(queue.takeFailing()).toEqual([]);
    expect(drain(queue)).toEqual([]);
    queue.settle("a");
    expect(drain(queue)).toEqual(["b"]);
  });

  test("a delivery is reclaimed when its worker stops sending keep-alives", () => {
    const queue = filled(evaluation("a"));
    drain(queue);
    queue.touch("worker", 3_000);
    queue.touch("another", 7_000);
    queue.advance(7_999);
    expect(queue.holds("a", "token-0")).toBe(true);
    queue.advance(8_000);
    expect(queue.holds("a", "token-0")).toBe(false);
  });

  test("an unconfirmed delivery is repeated without backoff, and does not count towards the limit", () => {
    const queue = filled(evaluation("a"));
    for (let n = 0; n < 3; n++) {
      expect(queue.dequeue(ALL, "worker", `token-${n}`, n * QUEUE_LIMITS.confirmMs)?.ID).toBe("a");
      queue.advance((n + 1) * QUEUE_LIMITS.confirmMs - 1);
      expect(queue.holds("a", `token-${n}`)).toBe(true);
      queue.advance((n + 1) * QUEUE_LIMITS.confirmMs);
    }
    queue.dequeue(ALL, "worker", "kept", 10_000);
    queue.touch("worker", 10_001);
    queue.nack("a", "kept", 10_001);
    queue.advance(10_001 + restMs(1));
    expect(queue.dequeue(ALL, "worker", "again", 12_000)?.ID).toBe("a");
  });

  test("an evaluation that is never confirmed eventually fails", () => {
    const queue = filled(evaluation("a"));
    let out = 0;
    for (let nowMs = 0; nowMs < 300_000; nowMs += 1_000) {
      if (queue.dequeue(ALL, "worker", `token-${nowMs}`, nowMs) !== undefined) out += 1;
      queue.advance(nowMs);
    }
    expect(queue.takeFailing().map(({ ID }) => ID)).toEqual(["a"]);
    expect(out).toBe(3 + QUEUE_LIMITS.deliveries);
  });

  test("a confirmed delivery is reclaimed after the normal keep-alive timeout", () => {
    const queue = filled(evaluation("a"));
    queue.dequeue(ALL, "worker", "token", 0);
    queue.touch("worker", 100);
    queue.advance(QUEUE_LIMITS.silenceMs);
    expect(queue.holds("a", "token")).toBe(true);
    queue.advance(100 + QUEUE_LIMITS.silenceMs);
    expect(queue.holds("a", "token")).toBe(false);
  });

  test.each([
    [0, 60_000],
    [6_000, 78_000],
  ])("if entries take %i ms, a delivery is reclaimed after %i ms despite keep-alives", (latencyMs, dueMs) => {
    const queue = filled(evaluation("a"));
    queue.dequeue(ALL, "worker", "token", 0, latencyMs);
    for (let nowMs = 0; nowMs < dueMs; nowMs += 1_000) {
      queue.touch("worker", nowMs);
      queue.advance(nowMs);
    }
    expect(queue.holds("a", "token")).toBe(true);
    queue.advance(dueMs);
    expect(queue.holds("a", "token")).toBe(false);
  });

  test("stats count evaluations by state and by type", () => {
    const queue = filled(
      evaluation("a", { JobID: "web" }),
      evaluation("b", { JobID: "web" }),
      evaluation("c", { Type: "batch" }),
    );
    queue.dequeue(["service"], "worker", "token", 0);
    expect(queue.stats()).toEqual({
      ready: 1,
      unacked: 1,
      waiting: 1,
      resting: 0,
      failing: 0,
      byType: { service: { ready: 0, unacked: 1 }, batch: { ready: 1, unacked: 0 } },
    });
  });
});
