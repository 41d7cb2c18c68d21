// biome-ignore-all lint/suspicious/noTemplateCurlyInString: targets of constraints
// What happens to allocations when the node under them goes away, with real agents.
import { Cluster } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";

/** The grace outlasts a stall of a busy machine. */
const FAST_HEARTBEATS = { min_heartbeat_ttl: "1s", heartbeat_grace: "6s", failover_heartbeat_ttl: "20s" };

test("after kill -9 of a node agent, its allocations are lost and replaced on another node", async () => {
  await using cluster = await Cluster.start({
    regions: [{ name: "us", natsNodes: 0, clients: 2 }],
    config: ({ role }) => (role === "server" ? { server: FAST_HEARTBEATS } : {}),
  });
  const region = cluster.region("us");
  const http = region.servers[0]?.http;
  const url = `${http}/v1/job/survivor`;
  await call("PUT", url, {
    Job: mockTaskJob("survivor", {
      count: 4,
      job: { Constraints: [{ Operand: "distinct_property", LTarget: "${node.unique.id}", RTarget: "4" }] },
    }),
  });
  const running = (count: number) => (list: Json[]) =>
    list.filter((it) => it.DesiredStatus === "run" && it.ClientStatus === "running").length === count;
  const { body: before } = await watchUntil<Json[]>(`${url}/allocations`, running(4));
  const victimNode = before[0].NodeID;
  const nodes = (await call<Json[]>("GET", `${http}/v1/nodes`)).body;
  const victim = region.clients.find((client) => nodes.find((node) => node.ID === victimNode)?.Name === client.name);
  expect(victim).toBeDefined();
  await victim?.kill();
  const recovered = (list: Json[]) =>
    running(4)(list) && list.filter((it) => it.NodeID === victimNode).every((it) => it.ClientStatus === "lost");
  const { body: after } = await watchUntil<Json[]>(`${url}/allocations`, recovered);
  expect(after.some((it) => it.ClientStatus === "lost")).toBe(true);
  const node = await call("GET", `${http}/v1/node/${victimNode}`);
  expect(node.body.Status).toBe("down");
});

test("when a server dies, its node agent switches to another server and stays ready", async () => {
  await using cluster = await Cluster.start({
    regions: [{ name: "us", servers: 2, clients: 1 }],
    config: ({ role }) => (role === "server" ? { server: FAST_HEARTBEATS } : {}),
  });
  const region = cluster.region("us");
  const [first, second] = region.servers;
  await call("PUT", `${second?.http}/v1/job/steady`, { Job: mockTaskJob("steady") });
  const running = (list: Json[]) => list.length === 1 && list[0].ClientStatus === "running";
  await watchUntil<Json[]>(`${second?.http}/v1/job/steady/allocations`, running);
  await first?.kill();
  await call("PUT", `${second?.http}/v1/job/later`, { Job: mockTaskJob("later") });
  await watchUntil<Json[]>(`${second?.http}/v1/job/later/allocations`, running);
  const { body } = await call<Json[]>("GET", `${second?.http}/v1/job/steady/allocations`);
  expect(body).toHaveLength(1);
  expect((await call<Json[]>("GET", `${second?.http}/v1/nodes`)).body.map((node) => node.Status)).toEqual(["ready"]);
});

describe("a node that is never marked down (1 server, 1 node)", () => {
  const NODE = "us/client-1";
  let cluster: Cluster;
  const url = (path: string) => `${cluster.region("us").http}/v1/${path}`;
  const statuses = (list: Json[]) => list.map(({ ClientStatus }) => ClientStatus).sort();
  const allocations = (id: string, ...expected: string[]) =>
    watchUntil<Json[]>(url(`job/${id}/allocations`), (list) => statuses(list).join() === expected.join());

  beforeAll(async () => {
    const server = { ...FAST_HEARTBEATS, heartbeat_grace: "1h" };
    cluster = await Cluster.start({
      regions: ["us"],
      servers: 1,
      natsNodes: 0,
      config: ({ role }) => (role === "server" ? { server } : {}),
    });
  });
  afterAll(() => cluster.close());

  test("allocations that it stopped while the server was unreachable are replaced", async () => {
    const types = ["service", "batch"];
    for (const type of types) {
      const group = { Disconnect: { StopOnClientAfter: 5e9 } };
      const config = { command: "/bin/sleep", args: ["600"] };
      await call("PUT", url("jobs"), { Job: mockTaskJob(type, { type, group, driver: "raw_exec", config }) });
      await allocations(type, "running");
    }
    await cluster.pause("us/server-1");
    await eventually(async () => expect(await cluster.region("us").clients[0]?.tasks()).toEqual([]));
    await cluster.resume("us/server-1");
    for (const type of types) await allocations(type, "complete", "running");
    for (const type of types) await call("DELETE", url(`job/${type}?purge=true`));
  });

  test("sysbatch jobs that have finished are not evaluated for a new node", async () => {
    const forms = { plain: {}, periodic: { Periodic: { Spec: "0 0 1 1 *" } }, dispatched: { ParameterizedJob: {} } };
    for (const [id, job] of Object.entries(forms)) {
      await call("PUT", url("jobs"), { Job: mockTaskJob(id, { type: "sysbatch", config: { run_for: "1ms" }, job }) });
    }
    await call("PUT", url("job/periodic/periodic/force"));
    await call("PUT", url("job/dispatched/dispatch"), {});
    const finished = (jobs: Json[]) => jobs.filter((it) => it.Type === "sysbatch" && it.Status === "dead").length === 3;
    await watchUntil<Json[]>(url("jobs"), finished);

    for (const verb of ["crash", "wipe", "restart"]) await cluster.apply(`${verb} ${NODE}`);
    await watchUntil<Json[]>(url("nodes"), (nodes) => nodes.length === 2);
    const { body: evaluations } = await call<Json[]>("GET", url("evaluations"));
    expect(evaluations.filter(({ Type }) => Type === "sysbatch")).toHaveLength(3);
  });
});
