// A restart, a signal and an exec take effect once and get one answer, whichever server on their way dies after the
// node has begun them. The tasks count what happens to them.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Cluster, type ClusterProcess } from "@steppe/cluster";
import { eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { exec } from "../support/exec.ts";
import { mockTaskJob } from "../support/jobs.ts";

const folder = mkdtempSync(join(tmpdir(), "steppe-calls-"));
const MAY_STOP = join(folder, "may-stop");
const count = (event: string) => `echo >> ${folder}/${event}`;
const countOf = (event: string) => (existsSync(join(folder, event)) ? readFileSync(join(folder, event)).length : 0);
const untilCounted = (event: string, n = 1) => eventually(event, () => expect(countOf(event)).toBe(n));
/** A signal interrupts `wait`, but not `sleep`. */
const IDLE = "while true; do sleep 1 & wait $!; done";
const SCRIPTS = {
  // A restart of this task lasts until the test lets it stop.
  slow: `trap '${count("stops")}; until [ -e ${MAY_STOP} ]; do sleep 0.2; done; exit' TERM; ${count("starts")}; ${IDLE}`,
  // Traps run in the order of the signals' numbers, so USR2 is counted after any USR1 that was sent before it.
  target: `trap '${count("signals")}' USR1; trap '${count("marks")}' USR2; ${count("ready")}; ${IDLE}`,
};

let cluster: Cluster;
let node: ClusterProcess;
const allocs = { slow: "", target: "" };

const eu = (n: number) => cluster.process(`eu/server-${n}`);
const us = () => cluster.process("us/server-1");
const put = (entry: ClusterProcess, alloc: string, what: string, body = {}) =>
  call("PUT", `${entry.http}/v1/client/allocation/${alloc}/${what}?region=eu`, body);
const execThrough = (entry: ClusterProcess, script: string) =>
  exec(entry.http, { region: "eu", alloc: allocs.target, command: ["/bin/sh", "-c", script] });

beforeAll(async () => {
  const lone = (name: string) => ({ name, clients: 0, natsNodes: 0 }) as const;
  cluster = await Cluster.start({
    regions: [{ name: "eu", servers: 3 }, lone("us"), lone("ap"), lone("sa")],
    config: ({ role }) =>
      role === "server"
        ? { server: { heartbeat_grace: "1h" }, federation: { follow: [], relay: true } }
        : { client: { max_kill_timeout: "1h" } },
  });
  node = cluster.process("eu/client-1");
  for (const id of ["slow", "target"] as const) {
    const config = { command: "/bin/sh", args: ["-c", SCRIPTS[id]] };
    const task = { KillSignal: "SIGTERM", KillTimeout: 300e9 };
    const Job = mockTaskJob(id, { driver: "raw_exec", config, task });
    expect((await call("PUT", `${eu(1).http}/v1/jobs`, { Job })).status).toBe(200);
    const isRunning = (list: Json[]) => list[0]?.ClientStatus === "running";
    allocs[id] = (await watchUntil(`${eu(1).http}/v1/job/${id}/allocations`, isRunning)).body[0].ID;
  }
  await untilCounted("starts");
  await untilCounted("ready");
});

afterAll(async () => {
  writeFileSync(MAY_STOP, "");
  await cluster.close();
  rmSync(folder, { recursive: true, force: true });
});

/** Moves the node to `server`, and waits until calls from `entry` reach it. */
async function connectNode(server: ClusterProcess, entry: ClusterProcess): Promise<void> {
  const { servers } = cluster.region("eu");
  await eventually(async () => {
    // A node stays with its server as long as that is listed.
    for (const listed of [[server], servers]) {
      const query = listed.map(({ rpc }) => `address=${rpc}`).join("&");
      expect((await call("PUT", `${node.http}/v1/agent/servers?${query}`)).status).toBe(200);
    }
    for (const it of [...servers, entry])
      expect((await call("GET", `${it.http}/v1/client/allocation/${allocs.slow}/stats?region=eu`)).status).toBe(200);
  });
  for (const event of ["starts", "stops", "signals", "marks", "sessions", "execs", "may-stop"])
    rmSync(join(folder, event), { force: true });
}

/** Which of `servers` carries the requests from us to eu, according to the counter `metric`. */
async function carrierOf(servers: readonly ClusterProcess[], metric: string): Promise<ClusterProcess> {
  const read = async ({ http }: ClusterProcess) => {
    const { text } = await call("GET", `${http}/v1/metrics?format=prometheus`);
    return Number(new RegExp(`^${metric}\\S* (\\d+)`, "m").exec(text)?.[1] ?? 0);
  };
  return await eventually(async () => {
    const before = await Promise.all(servers.map(read));
    for (let n = 0; n < 20; n++) expect((await call("GET", `${us().http}/v1/jobs?region=eu`)).status).toBe(200);
    const after = await Promise.all(servers.map(read));
    const carriers = servers.filter((_, n) => (after[n] ?? 0) - (before[n] ?? 0) >= 20);
    expect(carriers).toHaveLength(1);
    return carriers[0] as ClusterProcess;
  });
}

/** Makes four calls through `entry`, and calls `die` once all have taken effect and none has its final answer. */
async function killDuringCalls(entry: ClusterProcess, nodeServer: ClusterProcess, die: () => Promise<void>) {
  await connectNode(nodeServer, entry);
  const restart = put(entry, allocs.slow, "restart");
  const session = execThrough(entry, `echo $$ > ${folder}/pid; ${count("sessions")}; exec sleep 3600`);
  await Promise.all([untilCounted("stops"), untilCounted("sessions")]);
  // From here on, the node's answers are held back.
  const held = await cluster.apply({ kind: "cut", target: nodeServer.id, from: node.id, oneWay: true });
  const signal = put(entry, allocs.target, "signal", { Signal: "SIGUSR1" });
  const unconfirmed = execThrough(entry, count("execs"));
  await Promise.all([untilCounted("signals"), untilCounted("execs")]);

  await die();
  await cluster.undo(held.id);

  expect(await signal).toMatchObject({ status: 200 });
  const broken = { closed: 4500, exitCode: undefined, reason: expect.stringContaining("is not started again") };
  expect(await session).toMatchObject(broken);
  // On a stalled machine, the node may have moved round the cut before this command arrived.
  if ((await unconfirmed).exitCode !== 0) expect(await unconfirmed).toMatchObject(broken);
  await eventually(() => expect(existsSync(`/proc/${Number(readFileSync(join(folder, "pid")))}`)).toBe(false));
  writeFileSync(MAY_STOP, "");
  expect(await restart).toMatchObject({ status: 200 });
  await untilCounted("starts");
  await put(entry, allocs.target, "signal", { Signal: "SIGUSR2" });
  await untilCounted("marks");
  expect(["stops", "starts", "signals", "sessions", "execs"].map(countOf)).toEqual([1, 1, 1, 1, 1]);
}

test("the node's server dies", async () => {
  await killDuringCalls(eu(1), eu(2), () => eu(2).kill());
  await eu(2).start();
});

test("the node's server hangs, as when its machine loses power", async () => {
  await killDuringCalls(eu(1), eu(3), () => eu(3).pause());
  await eu(3).resume();
});

test("the server that took the calls from another region dies", async () => {
  const { servers } = cluster.region("eu");
  const victim = await carrierOf(servers, "steppe_rpc_cross_region");
  await killDuringCalls(us(), servers.find((it) => it !== victim) as ClusterProcess, () => victim.kill());
  await victim.start();
});

test("the relay dies", async () => {
  await cluster.cut("us", { from: "eu" });
  const relays = ["ap", "sa"].map((name) => cluster.process(`${name}/server-1`));
  await eventually(async () => {
    const { Members } = (await call("GET", `${us().http}/v1/agent/members`)).body;
    const offering = Members.filter((it: Json) => it.Tags.relay?.includes("eu")).map((it: Json) => it.Tags.region);
    expect(offering).toEqual(expect.arrayContaining(["ap", "sa"]));
  });
  const victim = await carrierOf(relays, "steppe_rpc_relayed");
  await killDuringCalls(us(), eu(1), () => victim.kill());
});

test("the node agent dies: the outcome is unknown, and its successor does not run the call again", async () => {
  await connectNode(eu(1), eu(1));
  const restart = put(eu(1), allocs.slow, "restart");
  await untilCounted("stops");

  await node.kill();
  await node.start();

  expect(await restart).toMatchObject({ status: 500, text: expect.stringContaining("may or may not have") });
});
