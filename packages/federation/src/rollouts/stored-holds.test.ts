import { Deployment } from "@steppe/proto";
import { expect, test } from "vitest";
import { holdsOf } from "./stored-holds.ts";

test("the holds that 0.2.0 recorded are read from its description", () => {
  const StatusDescription =
    'Deployment is held: region "us" was lost during its turn, it has failed in region "eu", region "ap" has reverted it';
  expect(holdsOf(Deployment.create({ Status: "pending", StatusDescription }))).toEqual([
    { Region: "us", Reason: "lost" },
    { Region: "eu", Reason: "failed" },
    { Region: "ap", Reason: "reverted" },
  ]);
});
