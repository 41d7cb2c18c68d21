import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { afterEach, beforeEach, expect, test } from "vitest";
import { createStepClock } from "../../testing/step-clock.ts";
import type { DriverFingerprint } from "../driver.ts";
import { Engine } from "./engine.ts";
import { watchEngine } from "./health.ts";
import { compileDockerOptions } from "./plugin-options.ts";

let dir: string;
let server: Server | undefined;
const closing = new AbortController();

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-engine-"));
});
afterEach(() => {
  closing.abort();
  server?.close();
  rmSync(dir, { recursive: true });
});

/** Starts a fake engine that responds to the fingerprint requests. */
async function startEngine(path: string): Promise<void> {
  const responses = new Map<string | undefined, object>([
    ["/version", { Version: "28.1" }],
    ["/info", { OSType: "linux", Runtimes: { runc: {} } }],
    ["/networks/bridge", { IPAM: { Config: [{ Gateway: "172.17.0.1" }] } }],
  ]);
  server = createServer((request, response) => response.end(JSON.stringify(responses.get(request.url) ?? {})));
  await new Promise<void>((listening) => server?.listen(path, listening));
}

test("the docker driver is undetected until an engine responds, then follows the engine's health", async () => {
  const clock = createStepClock();
  const path = join(dir, "docker.sock");
  const reported: DriverFingerprint[] = [];
  const options = compileDockerOptions({ endpoint: `unix://${path}` });
  void watchEngine(new Engine(options.endpoint, {}), options, clock, (it) => reported.push(it), closing.signal);
  const until = (count: number) =>
    eventually(async () => {
      await clock.advance(3000);
      expect(reported).toHaveLength(count);
    });
  await until(1);
  await startEngine(path);
  await until(2);
  server?.close();
  server?.closeAllConnections();
  await until(3);
  await startEngine(path);
  await until(4);
  expect(reported.map(({ detected, healthy }) => [detected, healthy])).toEqual([
    [false, false],
    [true, true],
    [true, false],
    [true, true],
  ]);
  expect(reported[1]?.attributes).toEqual({
    version: "28.1",
    os_type: "linux",
    runtimes: "runc",
    bridge_ip: "172.17.0.1",
  });
});
