import { MINUTE, regionalJob } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import { ClaimLease, JobFailover, MultiregionRegion, RegisterCopy } from "@steppe/proto";
import { expect, test } from "vitest";
import { LOG_VERSION } from "../log-version.ts";
import { Ledger } from "../testing/ledger.ts";
import { wantedCount } from "../wanted-count.ts";

/** The region "us". `register` returns the region's wanted count after the registration. */
function region() {
  const ledger = new Ledger();
  ledger.run({ $case: "RaiseLogVersion", value: { Version: LOG_VERSION } });
  const register = (us: number, eu: number) => {
    const Regions = Object.entries({ us, eu }).map(([Name, Count]) => MultiregionRegion.create({ Name, Count }));
    const Job = mockJob({
      ID: "web",
      Meta: { steppe_failover_after: "5s" },
      Multiregion: { Strategy: undefined, Regions },
    });
    for (const group of Job.TaskGroups) group.Count = 0;
    const Register = { Job: regionalJob(Job, "us") };
    const Owed = { Namespace: "default", JobID: "web", Job };
    ledger.run({ $case: "RegisterCopy", value: RegisterCopy.create({ Register, Owed, First: true, Rollout: 1 }) });
    const { job } = ledger.state.jobs.get("default", "web") ?? expect.unreachable();
    return wantedCount(ledger.state, job, job.TaskGroups[0] ?? expect.unreachable());
  };
  const decide = (decision: Parameters<typeof JobFailover.create>[0]) => {
    const { Term } = ledger.run({ $case: "ClaimLease", value: ClaimLease.create({ Holder: "a", TTL: MINUTE }) });
    const Jobs = [JobFailover.create({ Namespace: "default", JobID: "web", ...decision })];
    ledger.run({ $case: "SetFailovers", value: { Term, Jobs, Index: 0 } });
  };
  return { ledger, register, decide };
}

test("a count that moves to another region is kept as extras, and is not doubled when it moves back", () => {
  const { ledger, register } = region();
  expect([register(6, 1), register(1, 6), register(4, 3), register(7, 1)]).toEqual([6, 6, 6, 7]);
  expect(ledger.state.failovers.size).toBe(0);
});

test("when a count is lowered, only the part that another region gains is kept as extras", () => {
  const { register } = region();
  expect([register(6, 1), register(1, 3)]).toEqual([6, 3]);
});

test("counts are kept for a region that has reported its new count already", () => {
  const { ledger, register, decide } = region();
  register(6, 1);
  const Rollout = ledger.state.jobs.get("default", "web")?.rollout ?? 0;
  decide({ Scaled: [{ Region: "eu", Rollout, Counts: [{ Name: "web", Count: 6 }] }] });
  expect(register(1, 6)).toBe(6);
});

test("extras that cover a region stay on top of a raised count", () => {
  const { register, decide } = region();
  register(2, 2);
  decide({ Covers: [{ Region: "eu" }], Extra: [{ Name: "web", Count: 2 }] });
  expect(register(3, 2)).toBe(5);
});
