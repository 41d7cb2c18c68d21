// The read-replica process starts only when it is needed.
import { execFileSync } from "node:child_process";
import { rmSync } from "node:fs";
import { eventually, limitDescriptors } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { call, type Json } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { type Machine, Machines } from "../support/machines.ts";

const logs = (machine: Machine, text: string) => machine.process.line(({ msg }) => msg === text);
const hasProcess = ({ dataDir }: Machine) =>
  execFileSync("ps", ["-axww", "-o", "command"], { encoding: "utf8" })
    .split("\n")
    .some((line) => line.includes("copies-process") && line.endsWith(dataDir));

/** Two joined regions of one server. eu has the job "web". */
async function startRegions(machines: Machines): Promise<[us: Machine, eu: Machine]> {
  const [us, eu] = [await machines.add("us"), await machines.add("eu")];
  for (const machine of [us, eu]) machine.configure(machine.name, 1, []);
  await Promise.all([us.start(), eu.start()]);
  await call("PUT", `${eu.http}/v1/jobs`, { Job: mockTaskJob("web", { count: 0 }) });
  await call("PUT", `${us.http}/v1/agent/join?address=127.0.0.1:${eu.ports.rpc}`);
  await logs(us, "read replica recorded");
  return [us, eu];
}

test("the first stale read of a small, crashed region starts the read-replica process, and is served", async () => {
  await using machines = new Machines();
  const [us, eu] = await startRegions(machines);
  await eu.crash();
  const crashedMs = performance.now();
  await logs(us, "read replica paused until its region responds");
  expect(hasProcess(us)).toBe(false);
  const askedMs = performance.now();
  const { body, headers } = await call("GET", `${us.http}/v1/jobs?region=eu&stale`);
  expect(body.map(({ ID }: Json) => ID)).toEqual(["web"]);
  expect(headers["steppe-copied-regions"]).toBe("eu");
  expect(Number(headers["x-nomad-lastcontact"])).toBeGreaterThan(askedMs - crashedMs);
  expect(hasProcess(us)).toBe(true);
});

test("a read is forwarded while the server lacks file descriptors to start the read-replica process", async () => {
  await using machines = new Machines();
  const [us] = await startRegions(machines);
  const readReplica = () => call("GET", `${us.http}/v1/jobs?region=eu&max_stale=1h`);
  {
    using _ = limitDescriptors(us.process.pid, 2);
    expect((await readReplica()).headers["steppe-copied-regions"]).toBeUndefined();
    await us.process.line(({ end }) => String(end).includes("EMFILE"));
  }
  await eventually(async () => expect((await readReplica()).headers["steppe-copied-regions"]).toBe("eu"));
});

test("the read-replica process starts without a read when a region outgrows its recording, and has all writes", async () => {
  await using machines = new Machines();
  const [us, eu] = await startRegions(machines);
  const job = { Meta: { filling: "x".repeat(500_000) } };
  for (let n = 0; n < 5; n++)
    await call("PUT", `${eu.http}/v1/jobs`, { Job: mockTaskJob(`large-${n}`, { count: 0, job }) });
  await logs(us, "read replica ready");
  expect(hasProcess(us)).toBe(true);
  const copied = async () => (await call("GET", `${us.http}/v1/jobs?region=eu&max_stale=1h`)).body;
  await eventually(async () => expect(await copied()).toHaveLength(6));
});

test("a read replica follows the new, shorter log of a region that restarts without its data", async () => {
  await using machines = new Machines();
  const [us, eu] = await startRegions(machines);
  const replicaHas = (ID: string) =>
    eventually(async () =>
      expect(await call("GET", `${us.http}/v1/jobs?region=eu&max_stale=2s`)).toMatchObject({
        headers: { "steppe-copied-regions": "eu" },
        body: [{ ID }],
      }),
    );
  for (let n = 0; n < 200; n++) await call("PUT", `${eu.http}/v1/var/filling`, { Items: { n: String(n) } });
  await replicaHas("web");
  await eu.crash();
  rmSync(eu.dataDir, { recursive: true });
  await eu.start();
  await call("PUT", `${eu.http}/v1/jobs`, { Job: mockTaskJob("new", { count: 0 }) });
  await replicaHas("new");
});

test("the read replica of a removed region is dropped", async () => {
  await using machines = new Machines();
  const [us, eu] = await startRegions(machines);
  await eu.crash();
  const readReplica = () => call("GET", `${us.http}/v1/jobs?region=eu&max_stale=1h`);
  await eventually(async () => expect(await readReplica()).toMatchObject({ body: [{ ID: "web" }] }));
  const remove = () => call("DELETE", `${us.http}/v1/operator/region/eu`);
  await eventually(async () => expect(await remove()).toMatchObject({ status: 200 }));
  expect(await logs(us, "read replica dropped")).toMatchObject({ region: "eu" });
  expect(await readReplica()).toMatchObject({ status: 500 });
});

test("a server that had to replay its journal records other regions again", async () => {
  await using machines = new Machines();
  const [three, eu] = [await machines.three("us"), await machines.add("eu")];
  const [us] = three;
  eu.configure("eu", 1, []);
  await Promise.all([...three, eu].map((it) => it.start()));
  await call("PUT", `${us.http}/v1/jobs`, { Job: mockTaskJob("web", { count: 0 }) });
  await us.crash();
  await us.start();
  await call("PUT", `${us.http}/v1/agent/join?address=127.0.0.1:${eu.ports.rpc}`);
  expect(await logs(us, "replaying the journal")).toMatchObject({ from: 1 });
  expect(await logs(us, "read replica recorded")).toMatchObject({ region: "eu" });
});
