import { Command } from "@steppe/proto";
import { expect, test } from "vitest";
import { eventTypes } from "./event-types.ts";

test.each([
  ["Job", "DeregisterJob", "RegisterJob", ["JobDeregistered", "JobRegistered"]],
  ["Job", "DeregisterJob", "ApplyPlan", ["JobDeregistered", "PlanResult"]],
  ["Job", "DeregisterJob", "ReportAllocations", ["JobDeregistered", "AllocationUpdated"]],
  ["Job", "DeregisterJob", "ScaleJob", ["JobDeregistered", "JobRegistered"]],
  ["Node", "DeregisterNodes", "RegisterNode", ["NodeDeregistration", "NodeRegistration"]],
  ["Node", "DeregisterNodes", "UpdateNodeStatus", ["NodeDeregistration", "NodeStreamEvent"]],
] as const)(
  "%s: in an entry with %s and %s, only the deregistered object gets a deregistration event",
  (topic, first, second, types) => {
    const typeOf = eventTypes([first, second].map(($case) => Command.create({ Kind: { $case, value: {} } })));

    expect([typeOf(topic, true), typeOf(topic, false)]).toEqual(types);
  },
);
