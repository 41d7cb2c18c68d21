import { expect, test } from "vitest";
import { explore } from "../testing/explore.ts";
import { planJob } from "./plan.ts";

test.each([false, true])("the plan keeps its invariants in every order of five events (hasty: %s)", (isHasty) => {
  expect(explore(planJob, 5, isHasty).violation).toBeUndefined();
});
