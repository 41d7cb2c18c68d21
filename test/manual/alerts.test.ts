import { expect, test } from "vitest";
import { SCENARIOS } from "./alerts.ts";
import { ALERTS } from "./monitored-regions.ts";

test("each alert of the manual has a scenario in alerts.ts, which has no other", () => {
  expect(new Set(SCENARIOS.flatMap(({ alerts }) => alerts))).toEqual(new Set(ALERTS.keys()));
});
