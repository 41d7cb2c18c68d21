import { mockJob } from "@steppe/model/internal";
import { QueryOptions, RegisterJob, ScalingPolicy, TaskGroup } from "@steppe/proto";
import { AllocationState, askOf, decodeSnapshot, encodeSnapshot, State, type StateView } from "@steppe/state";
import { Ledger } from "@steppe/state/internal";
import fc from "fast-check";
import { expect, test } from "vitest";
import { byCloseness, CONTEXTS, FUZZY_CONTEXTS, fuzzySearch, prefixSearch, visibleTo } from "./matches.ts";
import { namespaceCounts } from "./namespace-counts.ts";
import { EVALUATIONS, JOBS, jobsByChange } from "./orders.ts";
import { policiesOf } from "./scaling-policies.ts";
import type { Sorted } from "./sorted-rows.ts";

const all = <Row>(sorted: Sorted<Row>) => [...sorted.from()];
const visible = visibleTo(QueryOptions.create({ Namespace: "*" }), {});

function register(ledger: Ledger, ID: string, version = 0): void {
  const Job = mockJob({ ID, Name: `${ID} v${version}` });
  if (version === 1) for (const group of Job.TaskGroups) group.Scaling = ScalingPolicy.create({ Min: 1, Max: 100 });
  ledger.run({ $case: "RegisterJob", value: { ...RegisterJob.create(), Job } });
}

function answers(view: StateView) {
  return {
    jobs: ["", "w", "we", "web-1"].map((prefix) => all(JOBS.withPrefix(view, "*", prefix)).map(({ key }) => key)),
    changed: all(view.jobs.indexed(jobsByChange)).map(({ key }) => key),
    evaluations: all(EVALUATIONS.chronological(view, QueryOptions.create())).map(({ ID, Status }) => [ID, Status]),
    count: view.evaluations.indexed(namespaceCounts).sum(() => true),
    policies: all(policiesOf(view, "")),
    prefix: prefixSearch(view, visible, "", CONTEXTS),
    fuzzy: ["web", "v1"].map((text) => fuzzySearch(view, visible, text, FUZZY_CONTEXTS)),
  };
}

const step = fc.record({
  what: fc.constantFrom("register", "stop", "purge"),
  id: fc.constantFrom("web", "web-1", "web-10", "a", "b.c"),
  version: fc.nat({ max: 2 }),
});

test("indexes that followed registrations, stops and purges answer like newly built ones", () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 40, size: "max" }), (steps) => {
      const ledger = new Ledger();
      for (const { what, id, version } of steps) {
        answers(ledger.state);
        const value = { Namespace: "default", JobID: id, Purge: what === "purge", EvalPriority: 0 };
        if (what === "register") register(ledger, id, version);
        else ledger.run({ $case: "DeregisterJob", value: { ...value, NoShutdownDelay: false } });
      }
      expect(answers(ledger.state)).toEqual(answers(decodeSnapshot(Buffer.concat([...encodeSnapshot(ledger.state)]))));
    }),
    { numRuns: 15 },
  );
});

test("a prefix of any length finds just the jobs that have it", () => {
  const ledger = new Ledger();
  const ids = ["a", "w", "wa", "we", "web", "web-1", "wet"];
  for (const id of ids.toReversed()) register(ledger, id);
  for (const prefix of ["", "w", "we", "web", "web-2", "x", "xy"]) {
    const found = all(JOBS.withPrefix(ledger.state, "default", prefix)).map(({ job }) => job.ID);
    expect(found).toEqual(ids.filter((id) => id.startsWith(prefix)));
  }
});

test("jobs are ordered by code point, not by UTF-16 code unit", () => {
  const ledger = new Ledger();
  for (const id of ["\u{1f600}", "\uffee", "a"]) register(ledger, id);
  expect(all(JOBS.withPrefix(ledger.state, "default", "")).map(({ job }) => job.ID)).toEqual([
    "a",
    "\uffee",
    "\u{1f600}",
  ]);
});

test("a fuzzy search returns the best of many matches, and equal names in the order of their jobs", () => {
  const ledger = new Ledger();
  for (let n = 199; n >= 0; n--) register(ledger, `web-${n}`);
  const { Matches, Truncations } = fuzzySearch(ledger.state, visible, "WEB", ["jobs", "groups"]);
  expect(Matches.jobs?.Values.map(({ ID }) => ID)).toEqual(Array.from({ length: 20 }, (_, n) => `web-${n} v0`));
  expect(Matches.groups?.Values.slice(0, 3).map(({ Scope }) => Scope[1])).toEqual(["web-0", "web-1", "web-10"]);
  expect(Truncations).toEqual({ jobs: true, groups: true });
});

test.each(["web", "b-1.g", "g[", "g[1", "12", "2]", "[120]", "]x"])(
  "a fuzzy search for %s finds the best allocations",
  (text) => {
    const state = new State();
    const origin = { TaskGroup: "g", EvalID: "", Metrics: undefined, moment: { index: 1, time: 0 } };
    const ask = askOf(TaskGroup.create());
    for (const job of ["web-12", "a-web", "web-1"].map((ID) => mockJob({ ID, Namespace: "default" }))) {
      for (let n = 130; n >= 0; n--)
        state.allocations.add(new AllocationState(`${job.ID}/${n}`, job, ask, n, "", origin));
    }
    const expected = [...state.allocations.byId.values()]
      .filter(({ Name }) => Name.includes(text))
      .map(({ Name, ID }) => ({ ID: Name, Scope: ["default", ID] }))
      .sort(byCloseness(text));
    expect(fuzzySearch(state, visible, text, ["allocs"]).Matches.allocs?.Values ?? []).toEqual(expected.slice(0, 20));
  },
);
