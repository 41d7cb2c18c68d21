import { parseOperation } from "@steppe/cluster/operations";
import { expect, test } from "vitest";
import { hiddenBy, isIsolated, labelsOf, partitionsOf } from "./partitions.ts";

const REGIONS = ["us", "eu", "ap"];

test.each([
  ["cut us", ["us: partitioned"], ["us"], ["eu", "ap"]],
  ["partition us", ["us: partitioned"], ["us"], ["eu", "ap"]],
  ["partition * -from us", ["us: partitioned"], ["us"], ["eu", "ap"]],
  ["cut us -one-way", ["us: partitioned one way"], ["us"], ["eu", "ap"]],
  ["cut us -from eu", ["us: partitioned from eu"], [], ["eu"]],
  ["cut eu -from us", ["eu: partitioned from us"], [], []],
  ["cut eu", ["eu: partitioned"], ["eu"], []],
  ["cut us/server-1", ["us: server-1 partitioned"], [], ["eu", "ap"]],
  ["cut us/server-1 -from us/nats-1", ["us: server-1 partitioned from us/nats-1"], [], []],
  ["cut us/server-10", ["us: server-10 partitioned"], [], []],
  ["cut us; cut eu", ["us: partitioned", "eu: partitioned"], ["us", "eu"], ["ap"]],
  ["cut eu; partition eu", ["eu: partitioned"], ["eu"], []],
  ["crash eu; slow us eu -latency 1s", [], [], []],
])("seen from us/server-1, `%s` marks %j, isolates %j and hides %j", (lines, labels, isolated, hidden) => {
  const all = partitionsOf(lines.split("; ").map((line) => ({ operation: parseOperation(line.split(" ")) })));
  expect(REGIONS.flatMap((region) => labelsOf(all, region).map((it) => `${region}: ${it}`))).toEqual(labels);
  expect(REGIONS.filter((region) => isIsolated(all, region))).toEqual(isolated);
  expect(REGIONS.filter((region) => hiddenBy(all, "us/server-1", region))).toEqual(hidden);
});
