import { JOB_TYPES } from "@steppe/model";
import { TaskGroup } from "@steppe/proto";
import { expect, test } from "vitest";
import { healthRules } from "./health.ts";

test("health is judged for every job type that has deployments", () => {
  const group = TaskGroup.create({ Update: {} });
  expect(JOB_TYPES.filter((type) => healthRules(type, group, true))).toEqual(["service", "system"]);
});
