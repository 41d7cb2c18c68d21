// A node agent that is killed in any phase of an allocation's life resumes that phase when it restarts.
import type { ClusterProcess } from "@steppe/cluster";
import { describe, expect, test } from "vitest";
import { PHASES, testPhases } from "./agent-restarts.ts";
import { caughtUp, expectHandover, ScriptedJob, updateQuickly, useCluster } from "./scripted-job.ts";

describe("a killed node agent returns with servers", () => testPhases(PHASES, useCluster(), true));
describe("a killed node agent returns without servers", () => testPhases(PHASES, useCluster(), false));

describe("two nodes", () => {
  const cluster = useCluster({ clients: 2, acl: true });
  const server = () => cluster().region("us").servers[0] as ClusterProcess;
  const agent = (node: number) => cluster().region("us").clients[node - 1] as ClusterProcess;

  test("versions that are replaced before their node receives them still pass the disk on", async () => {
    const job = new ScriptedJob(cluster(), "unseen");
    await agent(2).kill();
    const last = await updateQuickly(job, [1, 2, 2, 2]);
    await agent(2).start();
    await caughtUp(cluster(), 2);
    await expectHandover(job, last);
    await job.newest({ ClientStatus: "running" });
    expect((await job.allocations()).map((it) => it.ClientStatus).slice(0, -1)).toEqual(Array(3).fill("complete"));
  });

  test("a disk is migrated from a node whose agent was killed while the task stopped", async () => {
    const job = new ScriptedJob(cluster(), "source");
    const last = await updateQuickly(job, [1, 2, 2]);
    await agent(1).kill();
    await Promise.all([expectHandover(job, last), job.logged("v0 exit").then(() => agent(1).start())]);
  });

  test("an agent that returns without servers still waits for a previous allocation on another node", async () => {
    const [job, clock] = [new ScriptedJob(cluster(), "waiting"), new ScriptedJob(cluster(), "clock")];
    const last = await updateQuickly(job, [1, 2]);
    // The task of `clock` restarts after 20 s, which shows that the agent's timeouts for unreachable servers have
    // passed.
    const RestartPolicy = { Attempts: 1, Delay: 20e9, Interval: 3600e9, Mode: "fail" };
    await clock.run({ node: 2, group: { RestartPolicy } });
    await Promise.all([agent(2).kill(), server().kill()]);
    await clock.exit("main", 1);
    const started = agent(2).start();
    await clock.logged("main start", 2);
    await Promise.all([server().start(), started]);
    await expectHandover(job, last);
  });

  test("a stop for stop_on_client_after continues after the servers return, and the task is replaced", async () => {
    const job = new ScriptedJob(cluster(), "cut-off");
    await job.run({ group: { Disconnect: { StopOnClientAfter: 1e9 } } });
    await server().kill();
    await job.logged("main signal");
    await agent(1).kill();
    await server().start();
    await agent(1).start();
    await job.logged("main signal", 2);
    await job.exit("main");
    await job.logged("main start", 2);
    await job.newest({ ClientStatus: "running" });
    expect((await job.allocations()).map((it) => it.ClientStatus)).toEqual(["complete", "running"]);
  });

  test("a drain's stop and the node's dynamic metadata survive an agent restart", async () => {
    const job = new ScriptedJob(cluster(), "drained");
    await job.run({ node: 2 });
    const { NodeID } = await job.newest({ ClientStatus: "running" });
    await job.api("PUT", `client/metadata?node_id=${NodeID}`, { Meta: { rack: "r1" } });
    await job.api("PUT", `node/${NodeID}/drain`, { NodeID, DrainSpec: { Deadline: -1 } });
    await job.logged("main signal");
    await Promise.all([agent(2).kill(), server().kill()]);
    const started = agent(2).start();
    await job.logged("main signal", 2);
    await job.exit("main");
    await Promise.all([server().start(), started]);
    await job.newest({ ClientStatus: "complete" });
    expect(await job.api("GET", `client/metadata?node_id=${NodeID}`)).toMatchObject({ Dynamic: { rack: "r1" } });
  });
});
