import { mockJob, mockNode } from "@steppe/model/internal";
import { Command, type DeepPartial, Entry } from "@steppe/proto";
import { apply } from "@steppe/state";
import { Ledger, planFor } from "@steppe/state/internal";
import { expect, test } from "vitest";
import { deriveEvents } from "./derive-events.ts";

type Kind = NonNullable<DeepPartial<Command>["Kind"]>;

const NODE = mockNode().ID;
const Namespace = "default";
const command = (Kind: Kind, seed = 0) => Command.create({ Kind, IDSeed: new Uint8Array(16).fill(seed) });
const register = (ID: string, more = {}): Kind => ({ $case: "RegisterJob", value: { Job: mockJob({ ID, ...more }) } });

/** A region with a node, and commands that touch different objects of it. */
function world() {
  const ledger = new Ledger();
  const run = (kind: Kind) => ledger.run(command(kind).Kind ?? expect.unreachable());
  const plan = (id: string): Kind => {
    const Plan = planFor(ledger, run(register(id)).EvalID, id, "web", [[0, NODE]]);
    return { $case: "ApplyPlan", value: Plan };
  };
  run({ $case: "RegisterNode", value: { Node: mockNode() } });
  run(register("parent", { Type: "batch", ParameterizedJob: {} }));
  run(register("stopped"));
  run(plan("running"));
  const [ID = ""] = ledger.state.allocations.byId.keys();
  const commands: Kind[] = [
    { $case: "UpdateAllocations", value: { Updates: [{ ID, ClientStatus: "failed" }] } },
    { $case: "DispatchJob", value: { Namespace, JobID: "parent" } },
    plan("placed"),
    register("new"),
    { $case: "DeregisterJob", value: { Namespace, JobID: "stopped" } },
    { $case: "RegisterNode", value: { Node: mockNode({}, 1) } },
    { $case: "UpdateNodeEligibility", value: { NodeID: NODE, Eligibility: "ineligible" } },
  ];
  const { state } = ledger;
  const eventsOf = (...Commands: Command[]): string[] => {
    const { changes } = apply(state, state.index + 1, Entry.create({ Time: ledger.now, Commands }));
    return (deriveEvents(changes, state)?.events() ?? []).map(({ Topic, Type, Key }) => `${Topic} ${Type} ${Key}`);
  };
  return { commands: commands.map((it, n) => command(it, n + 1)), eventsOf, state };
}

test("commands that share an entry produce the same events as in entries of their own", () => {
  const [apart, together] = [world(), world()];
  const expected = apart.commands.flatMap((it) => apart.eventsOf(it));
  expect(new Set(expected.map((it) => it.split(" ")[1])).size).toBe(7);
  expect(expected).toContainEqual(expect.stringMatching(/^Job JobRegistered parent\/dispatch-/));
  expect(together.eventsOf(...together.commands).sort()).toEqual(expected.sort());
});

test("an object that several commands of an entry change gets one event of each type, in order", () => {
  const mark = (Eligibility: string) =>
    command({ $case: "UpdateNodeEligibility", value: { NodeID: NODE, Eligibility } });
  const again = command({ $case: "RegisterNode", value: { Node: mockNode() } });
  const events = world().eventsOf(again, mark("ineligible"), mark("eligible"));
  expect(events).toEqual([`Node NodeRegistration ${NODE}`, `Node NodeDrain ${NODE}`]);
});

test("a global stop and garbage collection deregister a job", () => {
  const { eventsOf, state } = world();
  const Deregister = { Namespace, JobID: "parent" };
  const expected = ["Job JobDeregistered parent"];
  expect(eventsOf(command({ $case: "StopCopy", value: { Deregister, First: true } }))).toEqual(expected);
  expect(eventsOf(command({ $case: "CollectGarbage", value: { Jobs: [Deregister] } }))).toEqual(expected);
  expect(state.jobs.get(Namespace, "parent")).toBeUndefined();
});
