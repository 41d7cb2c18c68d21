// A singleton's container that ignores SIGTERM, on real Docker and real Podman, under an agent that fails.
import { existsSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { SingletonNode, STUBBORN_SCRIPT } from "@steppe/client/internal";
import { Resources } from "@steppe/proto";
import { eventually, until } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { Process } from "../support/process.ts";
import { findEngine } from "./engine.ts";
import { startPodman } from "./podman.ts";
import { docker } from "./sleepers.ts";
import { importSmallImage } from "./small-image.ts";

const IMAGE = "localhost/steppe-fencing:1";
const TTL_MS = 15_000;
const STARTED = "started 41";

let folder: string;
let endpoint: string;
let socket_path: string;
let podman: Process;

beforeAll(async () => {
  endpoint = process.env.DOCKER_HOST = findEngine();
  folder = mkdtempSync(join(tmpdir(), "steppe-fen-"));
  socket_path = `unix://${join(folder, "podman.sock")}`;
  podman = startPodman(folder, socket_path);
  importSmallImage(IMAGE);
  docker("save", "-o", join(folder, "image.tar"), IMAGE);
  await until("Podman's socket", () => existsSync(join(folder, "podman.sock")));
  docker("-H", socket_path, "load", "-i", join(folder, "image.tar"));
});
afterAll(async () => {
  await podman.kill();
  docker("rmi", "-f", IMAGE);
  removeTreeSync(folder);
});

async function running(Driver: "docker" | "podman", KillSignal = "SIGTERM"): Promise<SingletonNode> {
  const Config = { image: IMAGE, command: "sh", args: ["-c", STUBBORN_SCRIPT], network_mode: "none" };
  const driverOptions = { docker: { endpoint, gc: { image: false } }, podman: { socket_path } };
  // A job's default. Without any, the container gets 2 CPU shares, and is slow to exit on a busy machine.
  const task = { Driver, Config, KillSignal, Resources: Resources.create({ CPU: 100 }) };
  const node = new SingletonNode(task, TTL_MS, { drivers: [Driver], driverOptions });
  onTestFinished(async () => {
    await node.remove();
    const engine = ["-H", Driver === "docker" ? endpoint : socket_path];
    const ids = docker(...engine, "ps", "-aq", `--filter=name=${node.allocId}`)
      .split("\n")
      .filter(Boolean);
    if (ids.length > 0) docker(...engine, "rm", "-f", ...ids);
  });
  node.startAgent();
  await eventually(() => expect([node.update?.ClientStatus, node.log]).toEqual(["running", [STARTED]]));
  expect(node.taskProcesses()).not.toEqual([]);
  return node;
}

/** Call it when renewals have just ended. */
const untilKilled = (node: SingletonNode) => eventually(() => expect(node.taskProcesses()).toEqual([]));

async function expectReplaced(node: SingletonNode): Promise<void> {
  await eventually(() => expect([node.isToBeReplaced, node.watchdogs()]).toEqual([true, []]));
  expect(node.log).toEqual([STARTED, "TERM"]);
}

describe.each(["docker", "podman"] as const)("a singleton's container of %s", (driver) => {
  test("is killed in time by an agent that is cut off", async () => {
    const node = await running(driver);
    node.tell("cut off");
    await untilKilled(node);
    await expectReplaced(node);
  });

  test("gets its image's stop signal and is killed in time with the agent stopped", async () => {
    const node = await running(driver, "");
    await node.signalAgent("SIGSTOP");
    await untilKilled(node);
    await node.signalAgent("SIGCONT");
    await expectReplaced(node);
  });

  test("runs on if the agent restarts within the lease, and is killed in time if it does not", async () => {
    const node = await running(driver);
    const [first] = node.watchdogs();
    await node.signalAgent("SIGKILL");
    const oldLeaseEndsMs = performance.now() + TTL_MS;
    node.startAgent();
    await eventually(() => expect(node.watchdogs().map((pid) => pid === first)).toEqual([false]));
    await eventually(() => expect(performance.now()).toBeGreaterThan(oldLeaseEndsMs));
    await eventually(() => expect(node.update).toBeDefined());
    expect([node.update?.ClientStatus, node.log]).toEqual(["running", [STARTED]]);
    await node.signalAgent("SIGKILL");
    await untilKilled(node);
    node.startAgent();
    await expectReplaced(node);
  });
});

test("a singleton's container is killed in time with the agent dead and the engine stopped", async () => {
  const node = await running("podman");
  await node.signalAgent("SIGKILL");
  process.kill(podman.pid, "SIGSTOP");
  try {
    await untilKilled(node);
  } finally {
    process.kill(podman.pid, "SIGCONT");
  }
  await eventually(() => expect(node.watchdogs()).toEqual([]));
});
