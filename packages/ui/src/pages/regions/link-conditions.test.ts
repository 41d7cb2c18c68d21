import { OPERATIONS, parseOperation } from "@steppe/cluster/operations";
import { expect, test } from "vitest";
import { conditionsOf } from "./link-conditions.ts";

/** The fault's link rules, in the form that the control API returns. */
function linksOf(line: string) {
  const operation = parseOperation(line.split(" "));
  return (OPERATIONS[operation.kind].rules?.(operation) ?? []).map(({ from, to, quality, reachesTasks = false }) => {
    const { latencyMs = 0, jitterMs = 0, loss = 0, rate } = quality === "cut" ? {} : quality;
    const limit = Number.isFinite(rate) ? rate : undefined;
    return { from, to, cut: quality === "cut", latencyMs, jitterMs, loss, rate: limit, reachesTasks };
  });
}

test.each([
  ["partition eu", "partition", "partition: affects tasks too"],
  ["cut us -from eu", "cut", "cut: does not affect tasks"],
  ["partition eu -one-way", "partition", "partition: only from us to eu, affects tasks too"],
  ["partition us -one-way", "partition", "partition: only from eu to us, affects tasks too"],
  ["partition eu/client-1", "partial partition", "partition: only for eu/client-1, affects tasks too"],
  ["slow us eu -loss 7%", "slow", "slow: 7% loss, does not affect tasks"],
  [
    "degrade us eu -latency 80ms -jitter 10ms -rate 1000",
    "degrade +80 ms",
    "degrade: 80 ms ± 10 ms added each way, at most 1000 bytes per second, affects tasks too",
  ],
])("the link between eu and us shows `%s` once", (line, label, description) => {
  expect(conditionsOf({ links: linksOf(line), network: {} }, "eu", "us")).toEqual([{ label, description }]);
});

test.each(["partition ap", "partition eu -from ap", "degrade eu eu/client-1 -loss 5%"])("eu–us omits `%s`", (line) => {
  expect(conditionsOf({ links: linksOf(line), network: {} }, "eu", "us")).toEqual([]);
});

test.each([
  ["40ms", ["40 ms"]],
  ["40ms, us:eu=1s", ["1000 ms"]],
  ["eu:us=0ms,40ms", []],
  ["us:ap=80ms", []],
])("the link between eu and us shows only its own part of the standing latency %s", (latency, labels) => {
  expect(conditionsOf({ links: [], network: { latency } }, "eu", "us").map((it) => it.label)).toEqual(labels);
});
