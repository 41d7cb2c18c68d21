import { compareItems } from "@steppe/model";
import { mockJob } from "@steppe/model/internal";
import { RegisterJob } from "@steppe/proto";
import { Ledger } from "@steppe/state/internal";
import fc from "fast-check";
import { expect, test } from "vitest";
import { JOB_ORDER, JobsInOrder } from "./jobs-in-order.ts";

const step = fc.record({
  what: fc.constantFrom("register", "stop", "purge", "list", "restore"),
  // The last two IDs sort differently by code point than by UTF-16 code unit.
  id: fc.constantFrom("web", "web-1", "web-10", "a", "b.c", "\u{1f600}", "￮"),
  version: fc.nat({ max: 2 }),
});

test("the cached order equals a fresh sort after any registrations, stops, purges and restores", () => {
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      let ledger = new Ledger();
      const order = new JobsInOrder();
      for (const { what, id, version } of steps) {
        if (what === "restore") ledger = new Ledger();
        if (what === "register") {
          const Job = mockJob({ ID: id, Priority: 50 + version });
          ledger.run({ $case: "RegisterJob", value: { ...RegisterJob.create(), Job } });
        }
        if (what === "stop" || what === "purge") {
          const value = { Namespace: "default", JobID: id, Purge: what === "purge", EvalPriority: 0 };
          ledger.run({ $case: "DeregisterJob", value: { ...value, NoShutdownDelay: false } });
        }
        if (what !== "list" && version > 0) continue;
        const sorted = [...ledger.state.jobs.byKey.values()].sort((a, b) => compareItems(a.job, b.job, JOB_ORDER));
        expect(order.of(ledger.state).map(({ key }) => key)).toEqual(sorted.map(({ key }) => key));
        expect(order.of(ledger.state)).toEqual(sorted);
      }
    }),
  );
});
