import { mockJob } from "@steppe/model/internal";
import { TaskState } from "@steppe/proto";
import { collectGarbage } from "@steppe/runtime";
import { expect, test } from "vitest";
import { AllocationState, askOf } from "./allocations.ts";
import { TaskForms } from "./task-forms.ts";

test("a copy of an allocation has all its fields, and is unaffected by changes to the original", () => {
  const job = mockJob();
  const ask = askOf(job.TaskGroups[0] as (typeof job.TaskGroups)[0]);
  const origin = { TaskGroup: "web", EvalID: "e", Metrics: undefined, moment: { index: 5, time: 1 } };
  const it = new AllocationState("a", job, ask, 3, "n", origin);
  Object.assign(it, { DesiredStatus: "stop", ClientStatus: "running", ClientDescription: "runs", DeploymentID: "d" });
  Object.assign(it, { Score: 0.5, AllocModifyIndex: 7 });
  it.modifiedAt({ index: 8, time: 2 });
  it.claim({ Ports: [8080], HostIPs: ["10.0.0.1"], Devices: [], Cores: [1] });
  it.report(new TaskForms().pack({ main: TaskState.create({ State: "running", StartedAt: 9 }) }));
  it.amend({ NextAllocation: "b" });
  it.setHealth({ Healthy: true, Canary: true, ModifyIndex: 8 }, 10);
  const names = [
    ...Object.keys(it),
    ...Object.entries(Object.getOwnPropertyDescriptors(AllocationState.prototype)).flatMap(([name, { get }]) =>
      get === undefined ? [] : [name],
    ),
  ] as (keyof AllocationState)[];
  const fieldsOf = (of: AllocationState) => Object.fromEntries(names.map((name) => [name, of[name]]));
  const before = fieldsOf(it);
  const copy = it.copy();
  expect(fieldsOf(copy)).toEqual(before);
  it.ClientStatus = "complete";
  it.amend({ NextAllocation: "c" });
  expect(fieldsOf(copy)).toEqual(before);
});

test("allocations that are amended alike share their rare fields, and stay independent", () => {
  const job = mockJob();
  const ask = askOf(job.TaskGroups[0] as (typeof job.TaskGroups)[0]);
  const origin = { TaskGroup: "web", EvalID: "e", Metrics: undefined, moment: { index: 5, time: 1 } };
  const all = Array.from({ length: 100_000 }, (_, n) => new AllocationState(`${n}`, job, ask, n, "n", origin));
  const liveBytes = () => {
    collectGarbage();
    return process.memoryUsage().heapUsed;
  };
  const before = liveBytes();
  for (const it of all) it.amend({ DesiredDescription: "stopped" });
  // An object of its own takes over 100 bytes.
  expect((liveBytes() - before) / all.length).toBeLessThan(30);
  all[0]?.amend({ Migrate: true });
  expect(all.filter((it) => it.DesiredDescription === "stopped" && !it.Migrate)).toHaveLength(all.length - 1);
});
