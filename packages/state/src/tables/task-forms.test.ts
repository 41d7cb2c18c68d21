import { TaskEvent, TaskState } from "@steppe/proto";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { TaskForms, unpackTasks } from "./task-forms.ts";

const time = fc.oneof(fc.constant(0), fc.constant(1), fc.integer({ min: 1.7e18, max: 1.8e18 }));
const event = fc
  .record({ Type: fc.constantFrom("Received", "Started", "Terminated"), Time: time, ExitCode: fc.nat(2) })
  .map((fields) => TaskEvent.create({ ...fields, Details: { exit_code: String(fields.ExitCode) } }));
const state = fc
  .record({ State: fc.constantFrom("pending", "running", "dead"), Failed: fc.boolean(), Restarts: fc.nat(2) })
  .chain((fields) =>
    fc
      .record({ LastRestart: time, StartedAt: time, FinishedAt: time, Events: fc.array(event, { maxLength: 4 }) })
      .map((more) => TaskState.create({ ...fields, ...more })),
  );
const states = fc.dictionary(fc.constantFrom("web", "log", "7"), state);

describe("task forms", () => {
  it("any report survives packing and unpacking", () => {
    const forms = new TaskForms();
    fc.assert(
      fc.property(states, (reported) => {
        expect(unpackTasks(forms.pack(reported))).toEqual(reported);
      }),
    );
  });

  it("a few large reports evict a form from the cache", () => {
    const forms = new TaskForms();
    const pack = (Message: string) => forms.pack({ web: TaskState.fromPartial({ Events: [{ Message }] }) }).form;
    const first = pack("first");
    expect(pack("first")).toBe(first);
    for (let n = 0; n < 10; n++) pack(String(n).repeat(500_000));
    expect(pack("first")).not.toBe(first);
  });

  it("reports that differ in times alone share a form; others do not", () => {
    const forms = new TaskForms();
    const running = (StartedAt: number, Restarts = 0) =>
      forms.pack({ web: TaskState.create({ State: "running", StartedAt, Restarts }) });
    expect(running(5).form).toBe(running(6).form);
    expect(running(5).times).toBe(5);
    expect(running(5, 1).form).not.toBe(running(6).form);
    expect(running(0).form).not.toBe(running(6).form);
  });

  it("reports stay readable when there are more forms than the cache holds", () => {
    const forms = new TaskForms();
    const packed = Array.from({ length: 3_000 }, (_, Restarts) =>
      forms.pack({ web: TaskState.create({ Restarts, StartedAt: Restarts }) }),
    );
    expect(packed.map((it) => unpackTasks(it).web?.Restarts)).toEqual(packed.map((_, i) => i));
  });
});
