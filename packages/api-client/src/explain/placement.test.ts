import { AllocMetric } from "@steppe/proto";
import { expect, test } from "vitest";
import type * as api from "../../gen/bodies.ts";
import type { ApiClient } from "../calls/api-client.ts";
import { explainPlan } from "./placement.ts";

const HEALTHY = { Detected: true, Healthy: true };
const node = (fields = {}) => ({
  Datacenter: "dc1",
  NodePool: "default",
  Status: "ready",
  SchedulingEligibility: "eligible",
  Drivers: { exec: HEALTHY, docker: { Detected: true, Healthy: false } },
  ...fields,
});
const groups = (drivers: string[], fields = {}) => ({
  TaskGroups: [{ Name: "g", Count: null, Tasks: drivers.map((Driver) => ({ Driver })), ...fields }],
});
const NO_NODE = {};
const filtered = (...names: string[]) => ({
  NodesEvaluated: 2,
  ConstraintFiltered: Object.fromEntries(names.map((it) => [it, 1])),
});

/** Without `metric`, the plan is that of a system job that places nothing. Without `nodes`, they cannot be read. */
async function causes(fields: object, metric: Partial<AllocMetric> | undefined, nodes?: object[]): Promise<string[]> {
  const client = {
    connection: { region: "eu" },
    with: () => client,
    call: () => (nodes ? Promise.resolve(nodes) : Promise.reject(new Error("Permission denied"))),
  } as unknown as ApiClient;
  const job = { Type: metric ? "service" : "system", Datacenters: null, ...groups(["exec"]), ...fields };
  const plan = { FailedTGAllocs: metric && { g: AllocMetric.create(metric) }, Annotations: { DesiredTGUpdates: {} } };
  const unplaced = await explainPlan(client, job as api.ParsedJob, plan as unknown as api.JobPlanResponse);
  return unplaced.map(({ cause }) => cause);
}

const MARS = { Datacenters: ["mars"] };

test.each<[string, object, object[] | undefined]>([
  ["the region has no nodes", MARS, []],
  ['no node is in datacenter "mars"', MARS, [node()]],
  ['no node is in datacenter "d.1" or "eu-*"', { Datacenters: ["d.1", "eu-*"] }, [node()]],
  ['no node is in node pool "gpu"', { NodePool: "gpu" }, [node()]],
  ['no node in datacenter "dc*" is in node pool "default"', { Datacenters: ["dc*"] }, [node({ NodePool: "gpu" })]],
  ['no node is in datacenter "mars"', { Multiregion: { Regions: [{ Name: "eu", ...MARS }] } }, [node()]],
  [
    'no node in node pool "all" is ready and eligible (1 draining, 1 ineligible, 2 down)',
    { NodePool: "all" },
    [{ Status: "down" }, { Status: "down" }, { Drain: true }, { SchedulingEligibility: "ineligible" }].map(node),
  ],
])("a service and a system job are both told: %s", async (cause, job, nodes) => {
  expect([await causes(job, NO_NODE, nodes), await causes(job, undefined, nodes)]).toEqual([[cause], [cause]]);
});

const BOTH = groups(["exec", "docker"]);
const LINUX = { Constraints: [{ LTarget: "os", RTarget: "linux" }, { Operand: "distinct_hosts" }] };
const VOLUME = groups(["exec"], { Volumes: { v: { Source: "data" } } });

test.each<[string, object, Partial<AllocMetric> | undefined, object[] | undefined]>([
  ['no node in datacenter "mars" is ready and eligible', MARS, NO_NODE, undefined],
  ['no node in datacenter "mars" is ready and eligible', MARS, NO_NODE, [node({ Datacenter: "mars" })]],
  ['no ready node has driver "docker"', BOTH, filtered("missing drivers"), [node()]],
  ['no ready node has driver "exec" and has driver "docker"', BOTH, filtered("missing drivers"), undefined],
  ['no ready node satisfies "a = b" and has driver "docker"', BOTH, filtered("a = b", "missing drivers"), [node()]],
  [
    'resources exhausted (cpu) on each node that has driver "docker"',
    BOTH,
    { ...filtered("missing drivers"), DimensionExhausted: { cpu: 1 } },
    [node(), node({ Drivers: { exec: HEALTHY, docker: HEALTHY } })],
  ],
  ['no ready node can mount volume "data"', VOLUME, filtered("missing compatible host volumes"), [node()]],
  ['no ready node can mount volume "data"', VOLUME, undefined, [node()]],
  ['no ready node has driver "docker"', { ...BOTH, ...LINUX }, undefined, [node()]],
  ['no ready node satisfies "os = linux"', LINUX, undefined, [node()]],
  ['no node is ready and satisfies "os = linux" and has driver "exec"', LINUX, undefined, undefined],
])("%s", async (cause, job, metric, nodes) => {
  expect(await causes(job, metric, nodes)).toEqual([cause]);
});

test.each([{ Stop: true }, groups(["exec"], { Count: 0 })])(
  "a system job that wants nothing lacks no node",
  async (job) => {
    expect(await causes(job, undefined, [])).toEqual([]);
  },
);
