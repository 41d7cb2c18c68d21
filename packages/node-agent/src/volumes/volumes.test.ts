// Disks and volumes of allocations, on a driver that runs nothing.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { type Task, VolumeMount, VolumeRequest } from "@steppe/proto";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { jobOf } from "../testing/fixtures.ts";
import { settle } from "../testing/step-clock.ts";
import { expectDisk, jobWithDisk, VolumeNode } from "../testing/volume-node.ts";
import { packDisk } from "./previous-disk.ts";

let node: VolumeNode;

beforeEach(() => {
  node = new VolumeNode();
});
afterEach(() => node[Symbol.dispose]());

describe("host volumes", () => {
  async function run(task: Partial<Task>, request: Partial<VolumeRequest>, n = 0): Promise<void> {
    const VolumeMounts = [VolumeMount.create({ Volume: "data", Destination: "/var/lib/db" })];
    const Volumes = { data: VolumeRequest.create({ Name: "data", Type: "host", Source: "db", ...request }) };
    await node.runnerOf(jobOf([{ Config: { run_for: "1h" }, VolumeMounts, ...task }], {}, { Volumes }), n).start();
    await settle();
  }

  test("are mounted at the task's destination", async () => {
    await run({ Driver: "docker" }, {});
    const mount = { hostPath: "/srv/db", taskPath: "/var/lib/db", readOnly: false, propagation: "private" };
    expect(node.context?.mounts).toEqual([mount]);
  });

  test("are chosen by allocation index with per_alloc, and are read-only if the node's volume is", async () => {
    await run({ Driver: "docker" }, { PerAlloc: true }, 1);
    expect(node.context?.mounts).toMatchObject([{ hostPath: "/srv/1", readOnly: true }]);
  });

  test.each([
    ["the driver cannot mount volumes", {}, {}, 'task driver "mock_driver" for "main" does not support host volumes'],
    ["the node lacks the volume", { Driver: "docker" }, { Source: "x" }, "host volume validation error: missing x"],
    ["the volume is of type csi", { Driver: "docker" }, { Type: "csi" }, 'volumes of type "csi" are not supported'],
  ])("the task fails if %s", async (_, task, request, expected) => {
    await run(task, request);
    expect([node.update.ClientStatus, node.events]).toEqual(["failed", expect.stringContaining(expected)]);
  });
});

describe("the previous allocation's disk", () => {
  test("with sticky, is taken over on the same node before a task starts", async () => {
    const job = jobWithDisk({ Sticky: true });
    const first = await node.ended(job);
    const second = node.runnerOf(job, 1, first.id);
    await second.start(first);
    expectDisk(second);
    await settle();
    expect(node.update.ClientStatus).toBe("running");
  });

  test("with migrate from a node that is gone, is replaced by an empty disk, with an event", async () => {
    const second = node.runnerOf(jobWithDisk({ Migrate: true }), 1, "gone");
    await second.start();
    await settle();
    expect(node.update.ClientStatus).toBe("running");
    expect(node.events).toContain("Failed to migrate the ephemeral disk of allocation gone: no path to node");
  });

  test("with migrate but without tar, causes an event rather than an exception", async ({ onTestFinished }) => {
    const job = jobWithDisk({ Migrate: true });
    const first = await node.ended(job);
    vi.stubEnv("PATH", "/var/empty");
    onTestFinished(() => void vi.unstubAllEnvs());
    await node.runnerOf(job, 1, first.id, () => packDisk({ root: first.root, tasks: [] })).start();
    expect(node.events).toMatch(/Failed to migrate the ephemeral disk of allocation \S+: spawn tar ENOENT/);
  });

  test("without sticky or migrate, is left where it is", async () => {
    const job = jobWithDisk({});
    const first = await node.ended(job);
    const second = node.runnerOf(job, 1, first.id);
    await second.start(first);
    expect(existsSync(join(second.root, "alloc/data/db"))).toBe(false);
    expect(existsSync(join(first.root, "alloc/data/db"))).toBe(true);
  });
});

test("max_run_duration kills the tasks, skips poststop, and completes the allocation", async () => {
  const poststop = { Name: "after", Lifecycle: { Hook: "poststop", Sidecar: false }, Config: { run_for: "1h" } };
  const job = jobOf([{ Config: { run_for: "1h" } }, poststop], { Type: "batch" }, { MaxRunDuration: 60e9 });
  const runner = node.runnerOf(job, 0);
  await runner.start();
  await node.clock.advance(59_999);
  expect(node.update.ClientStatus).toBe("running");
  await node.clock.advance(1);
  await runner.ended;
  expect(node.update).toMatchObject({
    ClientStatus: "complete",
    ClientDescription: "allocation exceeded max_run_duration",
  });
  expect(node.events).toContain("allocation exceeded max_run_duration");
  expect(node.update.TaskStates.after?.StartedAt).toBe(0);
});
