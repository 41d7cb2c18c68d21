import { expect, test } from "vitest";
import { OPERATION_KINDS } from "./operations.ts";
import { formatOperation, parseOperation, readOperation } from "./read-operation.ts";

test.each([
  [{ kind: "kill", target: "eu/server-1" }],
  [{ kind: "cut", target: "eu", from: "us", oneWay: true }],
  [{ kind: "slow", target: "eu", from: "us", latencyMs: 80, loss: 0.05 }],
  [{ kind: "heal" }],
])("the valid operation %j is returned unchanged", (operation) => {
  expect(readOperation(operation)).toEqual(operation);
});

test.each([
  [null, "an operation must be an object"],
  [{ kind: "explode" }, "kind must be one of kill, stop"],
  [{ kind: "kill" }, "target must be a region"],
  [{ kind: "kill", target: "eu", latencyMs: 5 }, "kill has no field latencyMs"],
  [{ kind: "cut", target: "eu", oneWay: "yes" }, "oneWay must be true or false"],
  [{ kind: "slow", target: "eu", from: "us", loss: 5 }, "loss must be a number from 0 to 1"],
  [{ kind: "degrade", target: "eu", from: "us" }, "degrade requires a latency, jitter, loss or rate"],
  [{ kind: "partition", target: "eu/client-1", from: "eu/client-1" }, "partition requires two different ends"],
])("the invalid operation %j is rejected with the reason", (operation, message) => {
  expect(() => readOperation(operation)).toThrow(message);
});

test("empty fields of other kinds are ignored", () => {
  expect(readOperation({ kind: "heal", target: "", oneWay: false, loss: 0 })).toEqual({ kind: "heal" });
});

test("the command line of every kind survives parsing and formatting", () => {
  const lines = [
    "slow-disk eu -latency 200ms -writes",
    "fail-disk eu -writes -reads -files *.wal -count 2",
    ..."kill stop pause crash freeze wipe fill-disk restart resume api-reset".split(" ").map((verb) => `${verb} eu`),
    "clock eu -offset -1m30s",
    "power-loss eu -seed 7",
    "corrupt eu/client-1 -files wal/*.log -bits 2 -seed 7",
    "sync eu",
    "partition eu -from us/client-1 -one-way",
    "degrade us eu -latency 80ms -jitter 10ms -loss 5% -rate 1000",
    "cut eu -from us/server-1 -one-way",
    "slow us eu -latency 80ms -loss 7% -rate 1000",
    "api-delay eu -latency 1.5s",
    "api-refuse eu -count 3",
    "api-lose-response eu -count 1 -path /v1/job/",
    "drain eu",
    "undrain eu",
    "heal",
    "undo 2",
  ];
  const operations = lines.map(parseOperation);

  expect(operations.map(formatOperation)).toEqual(lines);
  expect(operations.map(({ kind }) => kind).sort()).toEqual(OPERATION_KINDS.toSorted());
});

test.each([
  ["slow --latency=80 us -loss 0.05 eu", { kind: "slow", target: "us", from: "eu", latencyMs: 80, loss: 0.05 }],
  ["cut -one-way=false eu", { kind: "cut", target: "eu", oneWay: false }],
  [" clock  eu -offset +2h", { kind: "clock", target: "eu", offsetMs: 7_200_000 }],
])("%j is parsed", (line, operation) => {
  expect(parseOperation(line)).toEqual(operation);
});

test.each([
  ["explode eu", 'unknown operation "explode": expected one of kill, stop'],
  ["crash", 'crash requires the argument "target": a region or part, such as eu'],
  ["crash eu us", 'unexpected argument "us"'],
  ["crash eu -latency 5ms", "crash has no option -latency"],
  ["api-delay eu", "api-delay requires -latency"],
  ["api-refuse eu -count 0", '-count must be a whole number of at least 1, got "0"'],
  ["slow us eu -loss 120%", '-loss must be a percentage such as 5%, got "120%"'],
  ["clock eu -offset 90", "-offset must be a duration such as 90s"],
  ["cut eu -from", "-from must be a region or part"],
])("the command line %j is rejected with the reason", (line, message) => {
  expect(() => parseOperation(line)).toThrow(message);
});
