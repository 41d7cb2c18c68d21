// A singleton's container that ignores SIGTERM, on real Docker and real Podman, under an agent that fails.
import { existsSync, mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually, until } from "@steppe/runtime/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Process } from "../support/process.ts";
import { findEngine } from "./engine.ts";
import { type FencedEngine, IMAGE } from "./fenced-container.ts";
import { expectKilledWithAgentStopped, expectReplaced, running, STARTED, TTL_MS, untilKilled } from "./fencing.ts";
import { startPodman } from "./podman.ts";
import { docker } from "./sleepers.ts";
import { importSmallImage } from "./small-image.ts";

let folder: string;
let endpoint: string;
let socket_path: string;
let podman: Process;

const engineOf = (driver: FencedEngine["driver"]) => ({
  driver,
  endpoint: driver === "docker" ? endpoint : socket_path,
});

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

describe.each(["docker", "podman"] as const)("a singleton's %s container", (driver) => {
  test("is killed by an agent that is cut off", async () => {
    const node = await running(engineOf(driver));
    node.send("cut off");
    await untilKilled(node);
    await expectReplaced(node);
  });

  test("keeps running if the agent restarts within the lease, and is killed otherwise", async () => {
    const node = await running(engineOf(driver));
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

test("podman: with the agent paused, a singleton gets its image's stop signal and is then killed", () =>
  expectKilledWithAgentStopped(engineOf("podman")));

test("a singleton's container is killed even if the agent is dead and the engine is paused", async () => {
  const node = await running(engineOf("podman"));
  await node.signalAgent("SIGKILL");
  process.kill(podman.pid, "SIGSTOP");
  try {
    await untilKilled(node);
  } finally {
    process.kill(podman.pid, "SIGCONT");
  }
  await eventually(() => expect(node.watchdogs()).toEqual([]));
});
