import { mockNode } from "@steppe/model/internal";
import { CollectGarbage } from "@steppe/proto";
import { expect, test } from "vitest";
import { decodeSnapshot } from "../decode-snapshot.ts";
import { encodeSnapshot } from "../encode-snapshot.ts";
import { LOG_FEATURES } from "../log-version.ts";
import { Ledger } from "../testing/ledger.ts";

const Node = mockNode();
const NodeIDs = [Node.ID];

function region(Version: number = LOG_FEATURES.purgedNodes) {
  const ledger = new Ledger(0);
  const register = (IntroducedIndex?: number) =>
    ledger.run({ $case: "RegisterNode", value: { Node, IntroducedIndex } });
  ledger.run({ $case: "RaiseLogVersion", value: { Version } });
  register();
  const purge = () => ledger.run({ $case: "DeregisterNodes", value: { NodeIDs } }).Index;
  return { ledger, register, purge, eligibility: () => ledger.state.nodes.get(Node.ID)?.SchedulingEligibility };
}

test("with access control, a purged node stays out until it has an introduction from after the purge", () => {
  const { register, purge, eligibility } = region();
  const index = purge();
  for (const introduced of [0, index - 1]) expect(register(introduced).Refusal?.Message).toContain("node intro create");
  expect(eligibility()).toBeUndefined();
  register(index);
  expect(eligibility()).toBe("eligible");
  expect(register(0).Refusal).toBeUndefined();
  purge();
  expect(register(index).Refusal?.Code).toBe("unauthenticated");
});

test("without access control, a purged node is ineligible until an operator enables it", () => {
  const { ledger, register, purge, eligibility } = region();
  purge();
  register();
  register();
  expect(eligibility()).toBe("ineligible");
  ledger.run({ $case: "UpdateNodeEligibility", value: { NodeID: Node.ID, Eligibility: "eligible" } });
  register();
  expect(eligibility()).toBe("eligible");
});

test.each([0, undefined])("a garbage-collected node returns by itself (introduction: %s)", (introduced) => {
  const { ledger, register, eligibility } = region();
  ledger.run({ $case: "UpdateNodeStatus", value: { NodeIDs, Status: "down", Message: "", Term: 0 } });
  ledger.run({ $case: "CollectGarbage", value: CollectGarbage.create({ NodeIDs }) });
  expect(eligibility()).toBeUndefined();
  register(introduced);
  expect(eligibility()).toBe("eligible");
});

test("a snapshot keeps the purge", () => {
  const { ledger, purge } = region();
  const Index = purge();
  const { purgedNodes } = decodeSnapshot(Buffer.concat([...encodeSnapshot(ledger.state)]));
  expect([...purgedNodes.values()]).toEqual([{ ID: Node.ID, SecretID: Node.SecretID, Index }]);
});

test("at an earlier log version, a purge is forgotten, as on the servers of that release", () => {
  const { register, purge, eligibility } = region(LOG_FEATURES.purgedNodes - 1);
  purge();
  register();
  expect(eligibility()).toBe("eligible");
});
