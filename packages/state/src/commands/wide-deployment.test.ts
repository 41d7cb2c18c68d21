// A deployment with thousands of groups is written once per command, however many groups change. Catches: a replica
// that stalls for seconds; a digest that differs from that of servers which write the deployment once per group.
import { packReports } from "@steppe/model";
import { mockJob, mockNode } from "@steppe/model/internal";
import { AllocationUpdate, Deployment, DeploymentState, RegisterJob } from "@steppe/proto";
import { expect, test } from "vitest";
import { Ledger, planFor } from "../testing/ledger.ts";

const GROUPS = 3_000;
/** The digest of a server that writes the deployment once per group. */
const DIGEST = 8_955_245_310_093_896;

test("a deployment of 3,000 groups is placed and becomes healthy at once", () => {
  const ledger = new Ledger();
  const node = mockNode({ ID: ledger.id() });
  ledger.run({ $case: "RegisterNode", value: { Node: node } });
  const job = mockJob({ ID: "wide" });
  const [group] = job.TaskGroups;
  const names = Array.from({ length: GROUPS }, (_, i) => `g${i}`);
  job.TaskGroups = names.map((Name) => {
    const one = structuredClone(group as NonNullable<typeof group>);
    for (const { Resources } of one.Tasks) Object.assign(Resources ?? {}, { CPU: 1, MemoryMB: 1 });
    return Object.assign(one, { Name, Networks: [], EphemeralDisk: { ...one.EphemeralDisk, SizeMB: 1 } });
  });
  const { EvalID } = ledger.run({ $case: "RegisterJob", value: { ...RegisterJob.create(), Job: job } });
  const plan = planFor(ledger, EvalID, "wide", "", []);
  plan.Placements = names.flatMap((name) => planFor(ledger, EvalID, "wide", name, [[0, node.ID]]).Placements);
  const states = names.map((name) => [name, DeploymentState.create({ DesiredTotal: 1, ProgressDeadline: 60e9 })]);
  const ID = ledger.id();
  const fields = { ID, Namespace: "default", JobID: "wide", Status: "running" };
  plan.Deployment = Deployment.create({ ...fields, TaskGroups: Object.fromEntries(states) });
  plan.DeploymentID = ID;
  expect(ledger.run({ $case: "ApplyPlan", value: plan }).Placed).toBe(GROUPS);

  const DeploymentStatus = { Healthy: true, Timestamp: ledger.now, Canary: false, ModifyIndex: 0 };
  const said = AllocationUpdate.create({ ClientStatus: "running", DeploymentStatus });
  const reports = [...ledger.state.allocations.byId.keys()].map((id) => ({ ID: id, DeploymentID: ID, said }));
  ledger.run({ $case: "ReportAllocations", value: { Reports: packReports(reports) } });
  const groups = Object.values(ledger.state.deployments.get(ID)?.deployment.TaskGroups ?? {});
  expect(groups.every(({ PlacedAllocs, HealthyAllocs }) => PlacedAllocs === 1 && HealthyAllocs === 1)).toBe(true);
  expect(ledger.state.digest.value).toBe(DIGEST);
});
