import { MINUTE } from "@steppe/model";
import { mockBatchJob } from "@steppe/model/internal";
import { cronTicks } from "@steppe/server";
import { expect, test } from "vitest";
import { dueLaunches } from "./launches.ts";

const START = Date.UTC(2030, 0, 1) * 1e6;
const at = (minutes: number) => START + minutes * MINUTE;
const minutes = (time: number) => Math.round((time - START) / MINUTE);

/** The due launches of a job that runs every minute, was restarted at minute 0.5, and was updated since. */
function due(now: number, { reserved = 0, accounted = 0, isOverlapping = false } = {}) {
  const job = mockBatchJob({ Periodic: { Spec: "* * * * *", ProhibitOverlap: true } });
  const stopped = { ...job, Stop: true };
  const entry = {
    job,
    versions: [job, stopped, { ...job, Rollout: at(0.5), SubmitTime: at(4.5) }, { ...job, SubmitTime: at(5.1) }],
  };
  const ballot = { Reserved: at(reserved), Accounted: at(accounted) };
  const found = dueLaunches(entry, ballot, { now: at(now), isOverlapping }, cronTicks);
  const missed = found?.missed.map(
    ({ From, To, Reason }) => `${minutes(From)}-${minutes(To)} ${Reason.split(" ", 2).join(" ")}`,
  );
  return found && [found.launches ? minutes(found.latest) : "none", ...(missed ?? [])];
}

test("a scheduled launch runs once, when it is due", () => {
  expect([due(0.9), due(1), due(1.9, { reserved: 1, accounted: 1 })]).toEqual([undefined, [1], undefined]);
});

test("after an outage the latest launch runs late, and the others are reported as missed", () => {
  expect(due(5.2, { reserved: 2, accounted: 1 })).toEqual([5, "2-2 an earlier", "3-4 no region"]);
});

test("a time that an earlier holder reserved is never launched, even if its clock was ahead", () => {
  expect(due(2.1, { reserved: 2, accounted: 1 })).toEqual(["none", "2-2 an earlier"]);
  expect(due(2.1, { reserved: 9, accounted: 1 })).toEqual(["none", "2-2 an earlier"]);
});

test("a launch that would overlap is reported as missed", () => {
  expect(due(2, { reserved: 1, accounted: 1, isOverlapping: true })).toEqual(["none", "2-2 the previous"]);
});
