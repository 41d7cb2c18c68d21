import { mockJob, mockNode } from "@steppe/model/internal";
import {
  ChangeAcl,
  Command,
  DeregisterJob,
  MergeVariable,
  RegisterJob,
  SetSchedulerConfiguration,
  UpsertNamespaces,
  WriteVariable,
} from "@steppe/proto";
import { expect, test } from "vitest";
import { apply } from "./apply.ts";
import { withReadIndex } from "./stale-read.ts";
import { State } from "./state.ts";

type Kind = NonNullable<Command["Kind"]>;

const job = (ID: string, Priority = 50): Kind => ({
  $case: "RegisterJob",
  value: { ...RegisterJob.create(), Job: mockJob({ ID, Priority }) },
});
const PLACE = { Namespace: "default", Path: "db" };
const variable: Kind = { $case: "WriteVariable", value: WriteVariable.create({ Variable: PLACE }) };
const policy: Kind = { $case: "ChangeAcl", value: ChangeAcl.create({ Put: { Policies: [{ Name: "any" }] } }) };

function run(state: State, Kind: Kind, RequestID = ""): string {
  const command = { ...Command.create(), RequestID, IDSeed: new Uint8Array(16).fill(state.index), Kind };
  return apply(state, state.index + 1, { Time: 1, Commands: [command] }).outcomes[0]?.Refusal?.Code ?? "done";
}

test.each<[string, Kind, job: string, variable: string]>([
  ["a policy", policy, "stale-read", "stale-read"],
  [
    "a namespace",
    { $case: "UpsertNamespaces", value: UpsertNamespaces.create({ Namespaces: [{ Name: "any" }] }) },
    "stale-read",
    "stale-read",
  ],
  [
    "the scheduler's configuration",
    { $case: "SetSchedulerConfiguration", value: SetSchedulerConfiguration.create({ Config: {} }) },
    "stale-read",
    "stale-read",
  ],
  ["the job", job("web", 60), "stale-read", "done"],
  [
    "the job's existence",
    { $case: "DeregisterJob", value: DeregisterJob.create({ Namespace: "default", JobID: "web", Purge: true }) },
    "stale-read",
    "done",
  ],
  [
    "the variable's regions",
    { $case: "MergeVariable", value: MergeVariable.create({ Region: "eu", Version: { ...PLACE, Time: 1 } }) },
    "done",
    "stale-read",
  ],
  ["the variable's items", variable, "done", "done"],
  ["another job", job("other"), "done", "done"],
  ["a node", { $case: "RegisterNode", value: { Node: mockNode() } }, "done", "done"],
])("optimistic writes of a job and a variable after a change of %s", (_, change, ...expected) => {
  const state = new State();
  run(state, job("web"));
  const { index } = state;
  expect(run(state, change)).toBe("done");
  expect([job("web", 70), variable].map((it) => run(state, withReadIndex(it, index)))).toEqual(expected);
});

test("a rejected attempt leaves its request ID free, and neither attempt takes effect a second time", () => {
  const state = new State();
  const attempt = () => withReadIndex(job("web"), 0);
  run(state, policy);
  expect([run(state, attempt(), "id"), run(state, job("web"), "id")]).toEqual(["stale-read", "done"]);
  expect([run(state, attempt(), "id"), run(state, attempt())]).toEqual(["done", "stale-read"]);
  expect(state.evaluations.byId.size).toBe(1);
});
