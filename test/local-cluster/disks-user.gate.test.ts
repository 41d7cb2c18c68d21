// Lossy disks for an ordinary user, who mounts them in a user namespace.
import { execFileSync } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { call } from "../support/api.ts";
import { PROGRAM } from "../support/network-peers.ts";
import { ECHO_PORT, expectDeadMachine, spawnPeer } from "../support/outage.ts";
import { AS_USER, home, node, processes, steppe, useHome } from "./ordinary-user.ts";

useHome();

const JOB = `job "store" {
  region = "us"
  update { min_healthy_time = "1ms" }
  group "store" {
    task "store" {
      driver = "raw_exec"
      config {
        command = "/bin/sh"
        args    = ["-c", "[ -e local/synced ] || echo kept >local/synced && sync local/synced; while sleep 0.1; do echo lost >>local/synced; done"]
      }
    }
  }
}`;
const ONE_REGION = ["-regions", "us", "-nats-nodes", "0", "-http-port", "0"];
const ARGUMENTS = [
  "chaos",
  "run",
  ...ONE_REGION,
  "-job",
  "store.hcl",
  "-fault",
  "power-loss job:store -at 1s -for 1s",
  "-fault",
  "slow-disk job:store -latency 20ms -writes -at 0s",
  "-duration",
  "3s",
  "-report",
  "out",
];

/** Distributions open /dev/fuse to all, and some containers do not. The test has mounts of its own: see scripts/isolated.sh. */
function withFuse(mode: string): void {
  const device = `/run/fuse-${mode}`;
  execFileSync("mknod", ["-m", mode, device, "c", "10", "229"]);
  execFileSync("mount", ["--bind", device, "/dev/fuse"]);
  onTestFinished(() => {
    execFileSync("umount", ["-l", "/dev/fuse"]);
    rmSync(device);
  });
  writeFileSync(join(home, "store.hcl"), JOB);
}

test("a run with power-loss mounts its disks, reports the lost bytes, and leaves nothing", async () => {
  withFuse("666");
  const { code, output } = await steppe(ARGUMENTS);

  expect(code, output).toBe(0);
  expect(output).toMatch(/On us\/client-1, .* lost or changed: .*store\/local\/synced \(lost writes, \d+ bytes\)/);
  expect(output).toMatch(/calls? of the job store met the fault, the last on .*local\/synced/);
  expect(readFileSync(join(home, "out/index.html"), "utf8")).toMatch(/Lost and changed files.*store\/local\/synced/s);
  await eventually(() => expect(processes()).toBe(""));
});

test("where /dev/fuse is closed to the user, the run is refused with the remedy before anything starts", async () => {
  withFuse("600");
  const { code, output } = await steppe(ARGUMENTS);

  expect(code, output).toBe(1);
  expect(output).toMatch(/sudo chmod 666 \/dev\/fuse.*-docker/);
  expect(output).not.toContain("Starting us");
});

test("a machine without power is silent", async () => {
  withFuse("666");
  const Env = { NOMAD_PORT_echo: `${ECHO_PORT}`, NOMAD_PORT_control: "0" };
  const Tasks = [{ Name: "peer", Driver: "raw_exec", Env, Config: { command: node, args: [join(home, "peer.cjs")] } }];
  writeFileSync(join(home, "peer.cjs"), PROGRAM);
  const cluster = async (line: string): Promise<string> => {
    const { code, output } = await steppe(["cluster", ...line.split(" ")]);
    expect(code, output).toBe(0);
    return output;
  };
  const started = await cluster(`up -lossy-disks ${ONE_REGION.join(" ")}`);
  const api = /\bus\b.*?(http:\/\/[\d.:]+)/.exec(started)?.[1];
  const Job = { ID: "peer", TaskGroups: [{ Name: "peer", Tasks }] };
  expect(await call("PUT", `${api}/v1/jobs`, { Job })).toMatchObject({ status: 200 });
  const exec = [node, "dist/steppe.js", "cluster", "exec", "-dir", "cluster", "-in", "us/server-1"];

  await expectDeadMachine(
    { neighbour: [spawnPeer(exec, node, AS_USER), { host: "10.77.1.2", port: ECHO_PORT }] },
    { begin: () => cluster("power-loss us/client-1"), end: () => cluster("restart us/client-1") },
  );
});
