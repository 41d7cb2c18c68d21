import { expect, test } from "vitest";
import { explore } from "../testing/explore.ts";
import { planJob } from "./plan.ts";

test("the plan keeps its invariants in every order of four events", () => {
  expect(explore(planJob, 4, false).violation).toBeUndefined();
});
