import { expect, test } from "vitest";
import { RoundTripEstimator } from "../round-trip.ts";
import { nearestFirst } from "./nearest-first.ts";

function measured(samples: readonly number[] = []): number | undefined {
  const roundTrip = new RoundTripEstimator({ monotonicMs: () => 0 });
  for (const ms of samples) roundTrip.pinged(ms);
  return roundTrip.shortestMs;
}

test.each([
  ["by their round trips", { ap: [180], eu: [80], us: [20] }, "us eu ap"],
  ["by name where the difference is noise", { ap: [9], eu: [1], us: [4] }, "ap eu us"],
  ["by the shortest sample, ignoring spikes", { ap: [80], eu: [900, 20, 700], us: [50] }, "eu us ap"],
  ["by the last ten samples", { ap: [1, ...Array(10).fill(200)], eu: [80], us: [20] }, "us eu ap"],
  ["with those that never answered last", { us: [300] }, "us ap eu"],
])("regions are ordered %s", (_, samples: Record<string, number[]>, order) => {
  expect(nearestFirst(["us", "eu", "ap"], (region) => measured(samples[region])).join(" ")).toBe(order);
});
