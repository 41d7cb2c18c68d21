import { Command } from "@steppe/proto";
import { expect, test } from "vitest";
import { eventTypes } from "./event-types.ts";

test("a job that is stopped in the entry that registers another is reported as deregistered", () => {
  const typeOf = eventTypes([
    Command.create({ Kind: { $case: "RegisterJob", value: {} } }),
    Command.create({ Kind: { $case: "DeregisterJob", value: {} } }),
  ]);

  expect([typeOf("Job", false), typeOf("Job", true)]).toEqual(["JobRegistered", "JobDeregistered"]);
});
