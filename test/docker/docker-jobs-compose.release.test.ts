// deploy/containers.yaml with plain Compose.
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { until } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { call } from "../support/api.ts";
import { checksPass, expectAll, serve } from "../support/web-service.ts";
import { composeCommand } from "./compose.ts";
import { buildImages, findEngine, ROOT } from "./engine.ts";
import { ask, expectReach, onlyAddress, publishedPeer, runPeer } from "./peers.ts";
import { importSmallImage } from "./small-image.ts";

const run = promisify(execFile);

test("with containers.yaml docker jobs answer the host and other regions, and `down` removes them", async () => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
  const image = "steppe-test/compose-web:1";
  importSmallImage(image);
  const project = `docker-jobs-${process.pid}`;
  // The Compose file's ports are fixed, so this test uses a loopback address of its own.
  const address = `127.77.${(process.pid >> 8) & 255}.${process.pid & 255}`;
  const folder = mkdtempSync(join(tmpdir(), "steppe-compose-"));
  const earlierNode = randomUUID();
  mkdirSync(join(folder, "earlier/us/client"), { recursive: true });
  writeFileSync(join(folder, "earlier/us/client/client-id"), earlierNode);
  const env = {
    ...process.env,
    COMPOSE_PROFILES: "ha",
    STEPPE_PUBLISH: address,
    STEPPE_CERTIFICATES: join(folder, "certificates"),
    STEPPE_EARLIER_DATA: join(folder, "earlier"),
    STEPPE_DOCKER_SOCKET: process.env.DOCKER_HOST.replace("unix://", ""),
  };
  const [command = "", ...first] = composeCommand();
  const files = ["compose.yaml", "containers.yaml"].flatMap((file) => ["-f", join(ROOT, "deploy", file)]);
  const compose = (...args: string[]) => run(command, [...first, "-p", project, ...files, ...args], { env });
  onTestFinished(async ({ task }) => {
    if (task.result?.state === "fail") console.error((await compose("logs", "--no-color", "--tail=40")).stdout);
    await compose("down", "-v");
    rmSync(folder, { recursive: true });
  });

  // The agents also look up servers that are not started. Offline, each such lookup hangs for 10 s.
  await compose("up", "-d", "us-nats-1", "us-server-1", "us-worker-1", "us-client-2");
  await compose("up", "-d", "eu-nats-1", "eu-server-1", "eu-worker-1", "eu-client-1");
  const api = `http://${address}:4646`;
  await until("the node is there", async () => (await call("GET", `${api}/v1/nodes`)).body[0]?.ID);
  const instances = await Promise.all([serve(api, "web", { image }), serve(api, "bridged", { image, mode: "bridge" })]);
  for (const instance of instances) {
    expect(instance.url).toContain("//127.0.0.1:");
    await checksPass(api, instance);
  }

  await until("eu has a node", async () => (await call("GET", `${api}/v1/nodes?region=eu`)).body[0]?.ID);
  await runPeer(api, "us", "peer");
  await runPeer(api, "eu", "process", { driver: "raw_exec" });
  await runPeer(api, "eu", "plain", { addressMode: "driver" });
  await runPeer(api, "eu", "bridged", { addressMode: "alloc", mode: "bridge" });
  const us = await publishedPeer(api, "us", "peer");
  const lookUp = async (name: string) =>
    onlyAddress(await ask(us, "tcp", `us-server-1:4646/v1/service/${name}?region=eu`));
  for (const service of ["process", "plain", "plain-direct", "bridged", "bridged-direct"]) {
    await expectReach(us, `eu/${service.replace("-direct", "")}`, () => lookUp(service));
  }
  const throughProcess = `${await lookUp("process")}/?udp=${await ask(us, "env", "NOMAD_ADDR_peer")}`;
  expect(await ask(us, "tcp", throughProcess)).toBe("us/peer");
  // NATS is only on the region's own network.
  expect(await ask(us, "tcp", "us-nats-1:4222")).toContain("Parse Error");

  await compose("up", "-d", "--no-deps", "us-client-1");
  const isAdopted = async () => (await call("GET", `${api}/v1/node/${earlierNode}`)).status === 200;
  await until("the node of an earlier release is back", isAdopted);

  await compose("down", "-v");
  await expectAll(instances, "ECONNREFUSED");
  expect((await run("docker", ["ps", "-aq", "--filter", `label=steppe.compose_project=${project}`])).stdout).toBe("");
});
