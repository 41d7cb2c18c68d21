import { regionalJob } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import { Deployment, MultiregionRegion, RegisterCopy } from "@steppe/proto";
import { expect, test } from "vitest";
import { LOG_FEATURES } from "../log-version.ts";
import { Ledger } from "../testing/ledger.ts";

const { rolloutRetry } = LOG_FEATURES;

test.each([
  [rolloutRetry, "failed", 1],
  [rolloutRetry, "blocked", 0],
  [rolloutRetry - 1, "failed", 0],
])("at log version %i, the same job after a %s deployment is version %i", (Version, Status, expected) => {
  const ledger = new Ledger(0);
  ledger.run({ $case: "RaiseLogVersion", value: { Version } });
  const Regions = ["us", "eu"].map((Name) => MultiregionRegion.create({ Name }));
  const Job = mockJob({ ID: "web", Multiregion: { Strategy: undefined, Regions } });
  const register = () => {
    const [Register, Owed] = [{ Job: regionalJob(Job, "us") }, { Namespace: "default", JobID: "web", Job }];
    ledger.run({ $case: "RegisterCopy", value: RegisterCopy.create({ Register, Owed, First: true, Rollout: 1 }) });
    return (ledger.state.jobs.get("default", "web") ?? expect.unreachable()).job;
  };
  const { CreateIndex: JobCreateIndex } = register();
  ledger.state.deployments.put(
    Deployment.create({ ID: "d", Namespace: "default", JobID: "web", JobCreateIndex, IsMultiregion: true, Status }),
  );
  expect(register().Version).toBe(expected);
});
