import { expect, test } from "vitest";
import { RoundTrips } from "./round-trips.ts";

function measured(samples: Record<string, number[]>): RoundTrips {
  const trips = new RoundTrips();
  for (const [region, times] of Object.entries(samples)) for (const ms of times) trips.record(region, ms);
  return trips;
}

test.each([
  ["by their round trips", { ap: [180], eu: [80], us: [20] }, "us eu ap"],
  ["by name where the difference is noise", { ap: [9], eu: [1], us: [4] }, "ap eu us"],
  ["by the shortest sample, ignoring spikes", { ap: [80], eu: [900, 20, 700], us: [50] }, "eu us ap"],
  ["by the last ten samples", { ap: [1, ...Array(10).fill(200)], eu: [80], us: [20] }, "us eu ap"],
  ["with those that never answered last", { us: [300] }, "us ap eu"],
])("regions are ordered %s", (_, samples, order) => {
  expect(measured(samples).nearestFirst(["us", "eu", "ap"]).join(" ")).toBe(order);
});
