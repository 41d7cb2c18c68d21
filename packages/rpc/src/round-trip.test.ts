import { expect, test } from "vitest";
import { RoundTripEstimator } from "./round-trip.ts";

function estimator() {
  const time = { nowMs: 0 };
  return { time, roundTrip: new RoundTripEstimator({ monotonicMs: () => time.nowMs }) };
}

test.each([
  [100, 0],
  [300, 2_000],
  [800, 7_000],
  [60_000, 10_000],
])("a round trip of %i ms gives a slack of %i ms", (ms, slackMs) => {
  const { roundTrip } = estimator();
  roundTrip.pinged(ms);

  expect(roundTrip.slackMs).toBe(slackMs);
});

test("a slow handshake gives slack before any ping, and a nearby proxy's quick one does not take it away", () => {
  const { roundTrip } = estimator();
  roundTrip.shookHands(800);
  roundTrip.shookHands(1);

  expect([roundTrip.slackMs, roundTrip.shortestMs]).toEqual([7_000, undefined]);
});

test("the slack lasts while the server is heard, and ends when it has been waited out", () => {
  const { time, roundTrip } = estimator();
  roundTrip.pinged(800);
  time.nowMs = 9_000;
  roundTrip.heard();

  time.nowMs = 19_000;
  expect(roundTrip.slackMs).toBe(7_000);
  time.nowMs = 19_001;
  expect(roundTrip.slackMs).toBe(0);
});
