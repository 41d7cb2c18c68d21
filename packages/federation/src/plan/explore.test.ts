import { expect, test } from "vitest";
import { explore } from "../testing/explore.ts";
import { planJob } from "./plan.ts";

test.each([false, true])("the plan keeps its invariants in every order of three events (hasty: %s)", (isHasty) => {
  expect(explore(planJob, 3, isHasty).violation).toBeUndefined();
});

test.each<[string, typeof planJob, string]>([
  ["takes nothing over", (view, job) => planJob(view, { ...job, failover: undefined }), "run 2 of 4"],
  [
    "forgets what it runs",
    (view, job) => {
      const Groups = job.here.report.Groups.map((it) => ({ ...it, Wanted: 0 }));
      return planJob(view, { ...job, here: { ...job.here, report: { ...job.here.report, Groups } } });
    },
    "stopped healthy instances",
  ],
  [
    "takes no turns",
    (view, job) => planJob(view, { ...job, rollout: job.rollout && { ...job.rollout, strategy: undefined } }),
    "starts the bad version beside",
  ],
  [
    "never fails back",
    (view, job) => planJob(view, { ...job, failover: job.failover && { ...job.failover, failbackMs: Infinity } }),
    "does not return to its own count",
  ],
])("the exploration notices a plan that %s", (_, broken, problem) => {
  expect(explore(broken, 2, false).violation?.problem).toContain(problem);
});
