// Servers that each run a nats-server, through stops, hangs, crashes and lost disks.
import { rmSync } from "node:fs";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { type Machine, Machines } from "../support/machines.ts";
import { runSteppe } from "../support/steppe.ts";
import { expectVariables, logged, put, startAll, startGrowing, untilReplicas } from "./replicated.ts";

const isRunning = (pid: number | undefined) => {
  try {
    return process.kill(pid ?? Number.NaN, 0);
  } catch {
    return false;
  }
};

test("nats-server hands over before a stop, is started again, and ends with its agent", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  await startAll(three);
  const leader = await untilReplicas(three);
  const [one, other] = three.filter((it) => it !== leader) as [Machine, Machine];

  await leader.stop();
  expect(isRunning(leader.natsPid)).toBe(false);
  const handedOver = leader.process.lines.find(({ msg }) => msg === "transferred leadership of the log");
  expect([`${one.name}.global`, `${other.name}.global`], JSON.stringify(leader.process.lines.slice(-8))).toContain(
    handedOver?.leader,
  );
  await put(other, "handed-over");

  // The same name on an empty disk needs no command.
  rmSync(leader.dataDir, { recursive: true });
  await leader.start();
  await untilReplicas(three);
  await expectVariables(leader, ["handed-over"]);

  // Last, since this may begin an election of NATS's own, during which no leadership can be handed over.
  const killed = one.natsPid as number;
  process.kill(killed, "SIGKILL");
  await one.process.line(({ msg, natsPid }) => msg === "nats-server started" && natsPid !== killed);
  await put(one, "supervised");

  await other.process.kill();
  await eventually(() => expect(isRunning(other.natsPid)).toBe(false));
});

test("a nats-server that hangs is killed and started again", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  await startAll(three);
  process.kill(three[0].natsPid as number, "SIGSTOP");
  await logged(three[0], "nats-server does not answer");
  await put(three[0], "again");
});

test("a crash while the embedded log moves to NATS loses nothing", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  const [first, ...added] = three;
  await startGrowing(first, three);
  await Promise.all(added.map((it) => it.launch()));
  await logged(first, "moving the embedded log");
  await first.crash();
  await first.start();
  for (const machine of three) await expectVariables(machine, ["alone"]);
});

test("without a key, a machine is replaced after a reload, even when the others have forgotten its name", async () => {
  await using machines = new Machines();
  const open = 'insecure = true\naddresses { serf = "0.0.0.0" }\nautopilot { cleanup_dead_servers = false }';
  const three = await machines.three("global", open);
  const [one, other, dead] = three;
  await startAll(three);
  await put(one, "before");
  await dead.crash();
  await Promise.all([one.stop(), other.stop()]);
  await startAll([one, other]);

  const fresh = await machines.add("fresh");
  const now = [one, other, fresh];
  for (const machine of now) machine.configure("global", 3, now, open);
  for (const machine of [one, other]) machine.process.signal("SIGHUP");
  await fresh.start();
  await eventually("the peer is removed", async () => {
    const { Servers } = (await call("GET", `${one.http}/v1/operator/raft/configuration`)).body;
    const { ID } = Servers.find(({ Node }: Json) => !now.some(({ name }) => Node === `${name}.global`));
    expect(ID).toMatch(/^\w{8}$/);
    expect((await call("DELETE", `${one.http}/v1/operator/raft/peer?id=${ID}`)).status).toBe(200);
  });
  await untilReplicas(now);
  await expectVariables(fresh, ["before"]);
});

test("the survivor's state is kept when two of three machines are lost with their disks", async () => {
  await using machines = new Machines();
  const three = await machines.three();
  const [survivor, ...lost] = three;
  await startAll(three);
  await put(survivor, "before");
  await Promise.all(lost.map((it) => it.crash()));
  for (const { dataDir } of lost) rmSync(dataDir, { recursive: true });
  // The two empty nodes may outvote the survivor's.
  const rebuild = () => runSteppe(["operator", "log", "rebuild", "-data-dir", survivor.dataDir]);
  logged(survivor, "To rebuild the log from the journal of").then(rebuild, () => undefined);
  await startAll(lost);
  for (const machine of three) await expectVariables(machine, ["before"]);
  await put(survivor, "after");
});
