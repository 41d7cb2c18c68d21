// No leader runs here, so the node is never purged, as after a restore or during an election.
import { openJoinedRegion } from "@steppe/agent/internal";
import { mockJob, mockNode } from "@steppe/model/internal";
import { RegisterJob } from "@steppe/proto";
import { until } from "@steppe/runtime/internal";
import { planFor } from "@steppe/state/internal";
import { expect, test } from "vitest";

const VARIABLE = "/v1/var/nomad/jobs/web";

test("the tokens of a removed node's workloads stop working at once, also in blocking queries and streams", async () => {
  await using joined = await openJoinedRegion();
  const { region, machine } = joined;
  const { view, state, watches } = region.replica;
  const node = joined.add({ Name: "stolen" });
  await region.run({ $case: "RegisterNode", value: { Node: mockNode({ ID: node.ID, SecretID: "secret" }) } });
  const Job = mockJob({ ID: "web" });
  const { Name: group = "", Tasks: [task] = [] } = Job.TaskGroups[0] ?? {};
  const { EvalID } = await region.run({ $case: "RegisterJob", value: RegisterJob.create({ Job }) });
  const plan = planFor({ state, id: () => crypto.randomUUID() }, EvalID, "web", group, [[0, node.ID]]);
  await region.run({ $case: "ApplyPlan", value: plan });
  const allocation = await until("it is placed", () => [...view.allocations.byId.values()][0]);
  const keys = await until("there is a key", () => view.rootKeys.active && region.keys);
  const tokens = [
    (await keys.identities.sign(allocation, task?.Name ?? "", "default")).JWT,
    `alloc:${allocation.ID}:secret`,
  ];
  const Rules = 'namespace "default" { policy = "read" }';
  await joined.call("PUT", "/v1/acl/policy/web", {
    Name: "web",
    Rules,
    JobACL: { Namespace: "default", JobID: "web" },
  });
  const { ModifyIndex } = (await joined.call("PUT", VARIABLE, { Items: { password: "earlier" } })).json;
  const read = (url: string) =>
    tokens.map((it) => region.app.inject({ url, headers: { "X-Nomad-Token": it } }).then(({ body }) => body));

  for (const reply of await Promise.all(read(VARIABLE))) expect(reply).toContain("earlier");
  const open = [...read(`${VARIABLE}?index=${ModifyIndex}`), ...read("/v1/event/stream?topic=Job")];
  await until("the queries wait", () => watches.waiting >= 2);
  machine.remove(node, region.clock.wallNs());
  await joined.call("PUT", VARIABLE, { Items: { password: "later" } });

  for (const reply of await Promise.all([...open, ...read(VARIABLE)])) expect(reply).toContain("machine was removed");
});
