import { VariableVersion } from "@steppe/proto";
import { runs } from "@steppe/runtime/internal";
import fc from "fast-check";
import { expect, test } from "vitest";
import { addsTo, isNewer, mergeVersions, nextVersion } from "./variable-versions.ts";

const OPTIONS = { numRuns: runs(500) };

const written = (held: VariableVersion | undefined, Time: number, ID: string, Regions: string[]) =>
  nextVersion(held, { ...VariableVersion.create(), Time, ID, Regions });

/** Times come from a small range, so that ties are common. */
const versions = fc
  .array(fc.tuple(fc.integer({ min: 1, max: 4 }), fc.subarray(["ap", "eu", "us"])), { minLength: 1, maxLength: 6 })
  .map((all) => all.map(([time, regions], n) => written(undefined, time, `id-${n}`, regions)));

const merged = (all: readonly VariableVersion[]) => all.reduce<VariableVersion | undefined>(mergeVersions, undefined);

test("a write is newer than the version that it has seen, though its clock is behind", () => {
  const ahead = written(undefined, 9_000, "z", ["eu", "us"]);
  expect(isNewer(written(ahead, 1, "a", []), ahead)).toBe(true);
});

test("a region that only the losing version named stays a peer", () => {
  const [lost, won] = [written(undefined, 1, "a", ["ap", "us"]), written(undefined, 2, "b", ["eu", "us"])];
  expect(mergeVersions(won, lost)).toMatchObject({
    ID: "b",
    Regions: ["eu", "us"],
    Peers: [
      { Region: "ap", Named: 1 },
      { Region: "eu", Named: 2 },
      { Region: "us", Named: 2 },
    ],
  });
});

test("the result depends on neither order, repetition nor grouping", () => {
  const arrivals = versions.chain((all) => {
    const twice = [...all, ...all];
    return fc.tuple(fc.constant(all), fc.shuffledSubarray(twice, { minLength: twice.length }), fc.nat(all.length));
  });
  fc.assert(
    fc.property(arrivals, ([all, shuffled, cut]) => {
      const halves = [shuffled.slice(0, cut), shuffled.slice(cut)].flatMap((it) => merged(it) ?? []);
      expect(merged(halves)).toEqual(merged(all));
    }),
    OPTIONS,
  );
});

test("a version is sent exactly if merging it changes something", () => {
  fc.assert(
    fc.property(versions, ([arrived = VariableVersion.create(), ...rest]) => {
      const held = merged(rest);
      const after = mergeVersions(held, arrived);
      expect(addsTo(arrived, held)).toBe(JSON.stringify(after) !== JSON.stringify(held));
      expect(addsTo(arrived, after)).toBe(false);
    }),
    OPTIONS,
  );
});
