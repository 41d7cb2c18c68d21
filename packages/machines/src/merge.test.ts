import { JoinToken, Machine } from "@steppe/proto";
import { runs, SEED } from "@steppe/runtime/internal";
import fc from "fast-check";
import { expect, test } from "vitest";
import { type Entry, merge } from "./merge.ts";
import { machineEntry, tokenEntry } from "./roster.ts";

const small = fc.nat(2);
const machines = fc
  .record({ Version: small, RemoveTime: small, JoinTime: small, CreatesLog: fc.boolean() })
  .map((it) => machineEntry(Machine.create(it)));
const tokens = fc
  .record({ RevokeTime: small, UsedBy: fc.subarray(["a", "b", "c"]) })
  .map((it) => tokenEntry(JoinToken.create(it)));
const endOf = ({ value }: Entry) => ("RemoveTime" in value ? value.RemoveTime : (value as JoinToken).RevokeTime);

test.each([
  ["machines", machines],
  ["tokens", tokens],
])("%s merge alike in any order, and stay ended", (_, entries) => {
  const property = fc.property(entries, entries, entries, (a, b, c) => {
    expect(merge(a, a)).toEqual(a);
    expect(merge(a, b)).toEqual(merge(b, a));
    expect(merge(merge(a, b), c)).toEqual(merge(a, merge(b, c)));
    expect(endOf(merge(a, b))).toBeGreaterThanOrEqual(endOf(a));
  });
  fc.assert(property, { seed: SEED, numRuns: runs(200) });
});
