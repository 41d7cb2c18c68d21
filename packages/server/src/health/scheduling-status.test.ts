import { BusError } from "@steppe/log";
import { BrokerStatus } from "@steppe/proto";
import { expect, test } from "vitest";
import { type SchedulingDeps, schedulingStatus } from "./scheduling-status.ts";

const NOW = 1e9;

function statusWith({
  expires = NOW + 1,
  silenceMs = 0,
  paused = false,
  broker = {} as Partial<BrokerStatus> | Error,
}) {
  const view = { lease: { Expires: expires }, schedulerConfiguration: { PauseEvalBroker: paused } };
  const request = async () => {
    if (broker instanceof Error) throw broker;
    return BrokerStatus.encode(BrokerStatus.create({ HasHeard: true, ...broker })).finish();
  };
  return schedulingStatus({
    config: { name: "a", region: "eu" },
    replica: { view, log: { silenceMs: () => silenceMs } },
    bus: { request },
    clock: { wallNs: () => NOW },
  } as unknown as SchedulingDeps);
}

test.for([
  [{ expires: NOW }, "it has no leader"],
  [{ expires: NOW, silenceMs: 4_000 }, "server a sees no leader, because it cannot reach the log"],
  [{ paused: true }, "its evaluation broker is paused"],
  [{ broker: { SilenceMs: 72_500 } }, "no worker has contacted the leader for 1m12s"],
  [{ broker: { UnservedTypes: ["batch", "sysbatch"] } }, "no worker takes its batch and sysbatch jobs"],
] as const)("a region with %j cannot schedule: %s", async ([world, Problem]) => {
  expect(await statusWith(world as never)).toMatchObject({
    Region: "eu",
    Problem,
    Remedy: expect.stringMatching(/\.$/),
  });
});

test("a worker that was heard recently is no problem", async () => {
  const Workers = [{ Name: "w.eu", Silence: 4_999e6, Silent: false }];
  const status = await statusWith({ broker: { SilenceMs: 4_999, Workers } });
  expect(status).toEqual({ Region: "eu", Problem: "", Remedy: "", WorkerSilence: 4_999e6, Workers });
});

test.for([
  ["a leader whose broker has not started", new BusError("no-responders", "no responders")],
  ["a new leader that has heard no worker yet", { HasHeard: false, SilenceMs: 10 }],
] as const)("%s gives neither a problem nor a sign of life", async ([, broker]) => {
  expect(await statusWith({ broker })).toEqual({
    Region: "eu",
    Problem: "",
    Remedy: "",
    WorkerSilence: undefined,
    Workers: [],
  });
});
