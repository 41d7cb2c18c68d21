import { mockJob, mockNode } from "@steppe/model/internal";
import { DriverInfo, HostVolume, HostVolumeInfo, Node, NodeDeviceResource, RegisterJob } from "@steppe/proto";
import { expect, test } from "vitest";
import { decodeSnapshot } from "../decode-snapshot.ts";
import { encodeSnapshot } from "../encode-snapshot.ts";
import { LOG_FEATURES } from "../log-version.ts";
import { Ledger } from "../testing/ledger.ts";

type Edit = (node: Node) => unknown;

const gpu = (Healthy: boolean) => NodeDeviceResource.create({ Type: "gpu", Instances: [{ ID: "0", Healthy }] });
const resources = (node: Node) => node.NodeResources ?? expect.unreachable();

function region(logVersion: number = LOG_FEATURES.nodeOffers) {
  const ledger = new Ledger(logVersion);
  const register = (edit: Edit = () => undefined) => {
    const node = Node.decode(Node.encode(mockNode()).finish());
    resources(node).Devices = [gpu(false)];
    node.Drivers.java = DriverInfo.create({ Detected: true });
    edit(node);
    const { outcomes, changes } = ledger.step({ $case: "RegisterNode", value: { Node: node } });
    return { evaluations: outcomes[0]?.EvalIDs.length, unblocks: changes.freedClasses.size > 0 };
  };
  register();
  ledger.run({ $case: "RegisterJob", value: RegisterJob.create({ Job: mockJob({ Type: "system" }) }) });
  return { ledger, register };
}

const addVolume: Edit = (it) => Object.assign(it.HostVolumes, { logs: HostVolumeInfo.create({ Name: "logs" }) });

test.each<[string, Edit]>([
  ["host volumes", addVolume],
  ["dynamic volumes", (it) => it.DynamicVolumes.push(HostVolume.create({ Name: "logs" }))],
  ["shared metadata", (it) => Object.assign(it.Meta, { rack: "r9" })],
  ["unique metadata", (it) => Object.assign(it.Meta, { "unique.role": "edge" })],
  ["unique attributes", (it) => Object.assign(it.Attributes, { "unique.hostname": "other" })],
  ["name", (it) => Object.assign(it, { Name: "other" })],
  ["driver health", (it) => Object.assign(it.Drivers.java ?? {}, { Healthy: true })],
  ["device health", (it) => Object.assign(resources(it), { Devices: [gpu(true)] })],
  ["network modes", (it) => Object.assign(resources(it).Networks[0] ?? {}, { Mode: "bridge" })],
  ["host networks", (it) => resources(it).NodeNetworks.pop()],
  ["memory", (it) => Object.assign(resources(it), { Memory: { MemoryMB: 1 } })],
])("a change of a node's %s evaluates system jobs and unblocks evaluations, once", (_, edit) => {
  const { register } = region();
  expect(register(edit)).toEqual({ evaluations: 1, unblocks: true });
  expect(register(edit)).toEqual({ evaluations: 0, unblocks: false });
});

test("a driver's new report of the same health evaluates nothing", () => {
  const edit: Edit = (it) => Object.assign(it.Drivers.java ?? {}, { UpdateTime: 1e9, HealthDescription: "still" });
  expect(region().register(edit).evaluations).toBe(0);
});

test("a change of an ineligible node evaluates system jobs, which may have to leave it", () => {
  const { ledger, register } = region();
  ledger.run({ $case: "UpdateNodeEligibility", value: { NodeID: mockNode().ID, Eligibility: "ineligible" } });
  expect(register().evaluations).toBe(0);
  expect(register((it) => Object.assign(it.Meta, { rack: "r9" })).evaluations).toBe(1);
});

test("a purge unblocks evaluations, because a sticky volume may have tied them to the node", () => {
  const { changes } = region().ledger.step({ $case: "DeregisterNodes", value: { NodeIDs: [mockNode().ID] } });
  expect(changes.freedClasses.size).toBe(1);
});

test("a replica from a snapshot also finds a node unchanged", () => {
  const { ledger, register } = region();
  register(addVolume);
  const restored = decodeSnapshot(Buffer.concat([...encodeSnapshot(ledger.state)]));
  register(addVolume);
  expect(ledger.replay(restored).digest.value).toEqual(ledger.state.digest.value);
});

test("the previous log version evaluates system jobs only for a new computed class", () => {
  const { register } = region(LOG_FEATURES.nodeOffers - 1);
  expect(register(addVolume)).toEqual({ evaluations: 0, unblocks: true });
  expect(register((it) => Object.assign(it.Meta, { rack: "r9" })).evaluations).toBe(1);
});
