// A cluster of processes with its own network.
import { execFile, execFileSync, spawnSync } from "node:child_process";
import { promisify } from "node:util";
import { Cluster } from "@steppe/cluster/testing";
import { DEADLINE_MS, eventually } from "@steppe/runtime/internal";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { call } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { networkCases, outcomes, type Setup } from "../support/network-cases.ts";
import { runPeer } from "../support/network-peers.ts";

const hostNetwork = () => execFileSync("ip", ["-o", "address"], { encoding: "utf8" });
const before = hostNetwork();
let setup: Setup;

beforeAll(async () => {
  const cluster = await Cluster.start({ regions: ["us", "eu"], natsNodes: 0, latency: "us:eu=10ms" });
  const [us, eu] = await Promise.all([runPeer(cluster, "us"), runPeer(cluster, "eu")]);
  setup = { cluster, us, eu, runInEu: (job, first) => runPeer(cluster, "eu", { job, first }) };
});

afterAll(() => setup?.cluster.close());

networkCases(() => setup);

test("the standing latency outlasts heal, and the host's network is as it was", async () => {
  const { us, eu } = setup;
  await us.call("hold", eu.address);

  expect(Math.min(...(await us.call("timeHeld", 3)))).toBeGreaterThanOrEqual(20);
  expect(hostNetwork()).toBe(before);
});

test("degrade within a region applies its packet loss once, not twice", async () => {
  const { cluster, eu } = setup;
  await cluster.degrade("eu", "eu", { loss: 0.5 });

  const spray = `const socket = dgram.createSocket("udp4");
    (async () => {
      for (let n = 0; n < 1000; n++) {
        await new Promise((sent) => socket.send("once" + n, ${eu.address.port}, "${eu.address.host}", sent));
        if (n % 10 === 0) await timers.promises.setTimeout(1);
      }
      socket.close();
    })();`;
  const [command = "", ...args] = [...(await cluster.commandIn("eu/server-1")), process.execPath, "-e", spray];
  await promisify(execFile)(command, args);

  // Halfway between 500 (loss applied once) and 250 (twice), and eight standard deviations from either.
  await eventually(async () => expect(await eu.call("countReceived", "once")).toBeGreaterThan(375));
  expect(await eu.call("countReceived", "once")).toBeLessThan(625);
});

test.each([
  ["partition eu -from us", "10.9.0.1/24", "10.9.0.2/24"],
  ["partition eu -from us", "fd00:9::1/64 nodad", "fd00:9::2/64 nodad"],
  ["degrade us eu -latency 1s", "10.9.0.1/24", "10.9.0.2/24"],
])("%s is rejected, and changes nothing, if the nodes also share a cable with %s", async (fault, inUs, inEu) => {
  const { cluster, us, eu } = setup;
  const shell = async (region: string, script: string) => {
    const [command = "", ...args] = await cluster.commandIn(region);
    execFileSync(command, [...args, "sh", "-ec", script]);
  };
  const plugIn = (address: string) =>
    `echo 0 >/proc/sys/net/ipv6/conf/cable/disable_ipv6; ip address add ${address} dev cable; ip link set cable up`;
  await shell("us", `ip link add cable type veth peer name cable netns ${cluster.process("eu/client-1").pid}`);
  onTestFinished(() => shell("us", "ip link del cable"));
  await shell("us", plugIn(inUs));
  await shell("eu", `${plugIn(inEu)}; until ip link show cable | grep -q 'state UP'; do sleep 0.05; done`);
  await shell("us", "until ip link show cable | grep -q 'state UP'; do sleep 0.05; done");

  await expect(cluster.apply(fault)).rejects.toThrow(
    "us/client-1 still reaches eu/client-1 over another network that they share",
  );

  expect(cluster.faults).toEqual([]);
  expect(await outcomes(us, eu, DEADLINE_MS)).toEqual(["ok"]);
});

test("a program of the host runs inside a region, or outside all faults", async () => {
  const { cluster, eu } = setup;
  const exitCode = async (name: string | undefined, host: string, port: number | string, waitMs = DEADLINE_MS) => {
    const [command = "", ...args] = [
      ...(await cluster.commandIn(name)),
      "busybox",
      "nc",
      `-w${waitMs / 1000}`,
      host,
      String(port),
      "-e",
      "true",
    ];
    return spawnSync(command, args).status;
  };
  const apiPort = (region: string) => new URL(cluster.region(region).http).port;
  await cluster.partition("eu");

  expect(await exitCode(undefined, eu.address.host, eu.address.port)).toBe(0);
  expect(await exitCode("eu", eu.address.host, eu.address.port)).toBe(0);
  expect(await exitCode("us", eu.address.host, eu.address.port, 1_000)).toBe(1);
  expect(await exitCode(undefined, "127.0.0.1", apiPort("eu"))).toBe(0);
  expect(await exitCode("eu", "127.0.0.1", apiPort("eu"))).toBe(0);
  expect(await exitCode("us", "127.0.0.1", apiPort("eu"), 1_000)).toBe(1);
});

// A connection needs two round trips, which take 1.6 s here. Losses are random, so this asserts only what ends.
test("a link of 400 ms with 5% loss is slow, not down, between regions and for a node agent", async () => {
  const { cluster } = setup;
  const throughUs = (method: string, path: string, body?: object) =>
    call(method, `${cluster.region("us").http}/v1/${path}?region=eu`, body);
  for (const other of ["us", "eu/client-1"])
    await cluster.degrade("eu/server-1", other, { latencyMs: 400, loss: 0.05 });
  await cluster.kill("eu/server-1");
  await cluster.restart("eu/server-1");

  const Job = mockTaskJob("far", { driver: "raw_exec", config: { command: "/bin/sleep", args: ["3600"] } });
  await eventually(async () => expect((await throughUs("PUT", "jobs", { Job })).status).toBe(200));
  await eventually(async () => {
    const { body } = await throughUs("GET", "job/far/allocations");
    expect(body).toMatchObject([{ ClientStatus: "running" }]);
    expect((await throughUs("GET", `client/fs/ls/${body[0].ID}`)).status).toBe(200);
  });
});
