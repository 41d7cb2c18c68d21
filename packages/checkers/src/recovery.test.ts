import { expect, test } from "vitest";
import { type Attempt, findOutages } from "./availability.ts";
import { type FaultPeriod, findCauses } from "./recovery.ts";

/** One attempt every 10 ms: `.` passes, and `x` fails. */
test.each<[string, string, Record<string, FaultPeriod>, string]>([
  ["an earlier fault was harmless", "..xxxx.", { slow: { startMs: 0 }, crash: { startMs: 15, endMs: 30 } }, "crash"],
  [
    "a harmless earlier fault ends late",
    "..xxxx.",
    { slow: { startMs: 0, endMs: 55 }, crash: { startMs: 15, endMs: 30 } },
    "crash",
  ],
  ["two faults began together", "..xxxx.", { crash: { startMs: 15, endMs: 30 }, slow: { startMs: 16 } }, "crash"],
  ["another fault began later", "..xxxx.", { crash: { startMs: 15, endMs: 30 }, slow: { startMs: 35 } }, "crash"],
  ["the outage began after the undo", "...xxx.", { slow: { startMs: 0 }, crash: { startMs: 12, endMs: 18 } }, "crash"],
  ["the service failed over", "..xxxx.", { slow: { startMs: 0, endMs: 30 }, crash: { startMs: 15 } }, "crash"],
  ["the outage began late", "...xxx.", { cut: { startMs: 0, endMs: 40 }, slow: { startMs: 5 } }, "cut"],
  ["the outage began late, and the service failed over", "...xxx.", { cut: { startMs: 0 } }, "cut"],
  ["both faults had to be undone", "..xxxx.", { a: { startMs: 15, endMs: 30 }, b: { startMs: 16, endMs: 50 } }, "a b"],
  [
    "a second fault prolonged the outage",
    "..xxxx.",
    { a: { startMs: 15, endMs: 30 }, b: { startMs: 35, endMs: 50 } },
    "a b",
  ],
  [
    "the outage ended during an undo",
    "..xxxx.",
    { a: { startMs: 15, endMs: 30 }, b: { startMs: 35, undoMs: 50, endMs: 70 } },
    "a b",
  ],
  ["slow injection", "..xxxx.", { a: { startMs: 5, appliedMs: 15, endMs: 50 }, b: { startMs: 16, endMs: 30 } }, "a b"],
  ["no fault yet", "x......", { crash: { startMs: 15 } }, ""],
])("causes of an outage: %s", (_, trace, periods, expected) => {
  const history = [...trace].map(
    (it, n): Attempt => ({ start: n * 10, end: n * 10, outcome: it === "x" ? "failed" : "ok" }),
  );
  const faults = Object.entries(periods).map(([name, period]) => ({ name, ...period }));
  const causes = findOutages(history, 70).flatMap((outage) => findCauses(outage, faults, history));
  expect(causes.map(({ name }) => name).join(" ")).toBe(expected);
});
