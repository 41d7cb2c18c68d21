// A cluster of processes with its own network.
/** @module-tag system */
import { execFileSync, spawnSync } from "node:child_process";
import { Cluster } from "@steppe/cluster/testing";
import { afterAll, beforeAll, expect, test } from "vitest";
import { networkCases, type Setup } from "../kit/network-cases.ts";
import { runPeer } from "../kit/network-peers.ts";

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

test("a program of the host runs inside a region, or outside all faults", async () => {
  const { cluster, eu } = setup;
  const exitCode = async (name: string | undefined, host: string, port: number | string) => {
    const [command = "", ...args] = [
      ...(await cluster.commandIn(name)),
      "busybox",
      "nc",
      "-w1",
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
  expect(await exitCode("us", eu.address.host, eu.address.port)).toBe(1);
  expect(await exitCode(undefined, "127.0.0.1", apiPort("eu"))).toBe(0);
  expect(await exitCode("eu", "127.0.0.1", apiPort("eu"))).toBe(0);
  expect(await exitCode("us", "127.0.0.1", apiPort("eu"))).toBe(1);
});
