import { describe, expect, test } from "vitest";
import { decideTurn, type Phase, phaseOf } from "./turns.ts";

interface Given {
  readonly status: string;
  readonly before?: Phase[];
  readonly after?: Phase[];
  readonly maxParallel?: number;
  readonly onFailure?: string;
}

const decide = ({ status, before = [], after = [], maxParallel = 1, onFailure = "" }: Given) => {
  const step = decideTurn({ status, before, after, maxParallel, onFailure });
  return step.kind === "move" ? step.status : step.kind;
};

describe("a region's next rollout step", () => {
  const rows: [string, Given, string][] = [
    ["the first region starts", { status: "pending", after: ["waiting", "waiting"] }, "running"],
    ["waits while an earlier region waits", { status: "pending", before: ["waiting"] }, "wait"],
    ["waits while an earlier region runs", { status: "pending", before: ["running"] }, "wait"],
    [
      "starts once the earlier region is complete",
      { status: "pending", before: ["done"], after: ["waiting"] },
      "running",
    ],
    ["skips an unreachable earlier region", { status: "pending", before: ["away"] }, "running"],
    ["max_parallel 2: starts behind one region", { status: "pending", before: ["running"], maxParallel: 2 }, "running"],
    ["max_parallel 2: waits behind two", { status: "pending", before: ["running", "waiting"], maxParallel: 2 }, "wait"],
    [
      "max_parallel 0: starts at once",
      { status: "pending", before: ["waiting", "running"], maxParallel: 0 },
      "running",
    ],
    ["waits while a later region runs out of turn", { status: "pending", after: ["running"] }, "wait"],
    ["stays blocked while another region runs", { status: "blocked", before: ["done"], after: ["running"] }, "wait"],
    ["unblocks once all are complete", { status: "blocked", before: ["done"], after: ["over"] }, "unblocking"],
    ["unblocks despite an unreachable region", { status: "blocked", before: ["away"], after: ["done"] }, "unblocking"],
    ["keeps unblocking while another region is blocked", { status: "unblocking", after: ["done"] }, "wait"],
    ["succeeds once no other region is blocked", { status: "unblocking", after: ["over", "away"] }, "successful"],
    ["fails while pending if an earlier region failed", { status: "pending", before: ["failed"] }, "fail"],
    ["fails while running if an earlier region failed", { status: "running", before: ["failed"] }, "fail"],
    ["fails while blocked if an earlier region failed", { status: "blocked", before: ["failed"] }, "fail"],
    ["keeps running if a later region failed", { status: "running", after: ["failed"] }, "wait"],
    ["starts although a later region failed", { status: "pending", after: ["failed"] }, "running"],
    ["stays blocked if a later region failed", { status: "blocked", after: ["failed"] }, "wait"],
    ["fail_local: still starts", { status: "pending", before: ["failed"], onFailure: "fail_local" }, "running"],
    ["fail_local: stays blocked", { status: "blocked", before: ["failed"], onFailure: "fail_local" }, "wait"],
    ["fail_all: fails while running", { status: "running", before: ["failed"], onFailure: "fail_all" }, "fail"],
    ["fail_all: fails while blocked", { status: "blocked", after: ["failed"], onFailure: "fail_all" }, "fail"],
    ["waits while paused", { status: "paused" }, "wait"],
  ];
  test.each(rows)("%s", (_, given, step) => expect(decide(given)).toBe(step));

  /** Each region decides only for itself, and the regions take turns at polling. */
  test.each([0, 1, 2, 3])(
    "with max_parallel %i, three regions all finish and never exceed the limit",
    (maxParallel) => {
      const statuses = ["pending", "pending", "pending"];
      for (let round = 0; round < 30; round++) {
        const at = (round * 7) % 3;
        const phases = statuses.map(phaseOf);
        const status = statuses[at] ?? "";
        const step = decide({ status, before: phases.slice(0, at), after: phases.slice(at + 1), maxParallel });
        if (step !== "wait") statuses[at] = step;
        const running = statuses.filter((it) => it === "running");
        expect(running.length).toBeLessThanOrEqual(maxParallel || 3);
        // Running deployments complete once every region has polled.
        if (round % 3 === 2) for (const [n, it] of statuses.entries()) if (it === "running") statuses[n] = "blocked";
      }
      expect(statuses).toEqual(["successful", "successful", "successful"]);
    },
  );
});
