// deploy/containers.yaml with plain Compose.
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { until } from "@steppe/cluster/testing";
import { expect, onTestFinished, test } from "vitest";
import { call } from "../kit/api.ts";
import { checksPass, expectAll, PATIENCE, serve } from "../kit/web-service.ts";
import { composeCommand } from "./compose.ts";
import { buildImages, findEngine, ROOT } from "./engine.ts";
import { importSmallImage } from "./small-image.ts";

const run = promisify(execFile);

test("with containers.yaml a docker job answers on the host, and `down` removes it", { tags: ["slow"] }, async () => {
  process.env.DOCKER_HOST = findEngine();
  if (process.env.STEPPE_IMAGE === undefined) buildImages("dev", true);
  const image = "steppe-test/compose-web:1";
  importSmallImage(image);
  const project = `docker-jobs-${process.pid}`;
  // The file's ports are fixed, so the address is this test's own.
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
  onTestFinished(async () => {
    await compose("down", "-v");
    rmSync(folder, { recursive: true });
  }, PATIENCE.timeoutMs);

  await compose("up", "-d", "us-nats-1", "us-server-1", "us-worker-1", "us-client-2");
  const api = `http://${address}:4646`;
  await until("the node is there", async () => (await call("GET", `${api}/v1/nodes`)).body[0]?.ID, PATIENCE);
  const instances = await Promise.all([serve(api, "web", { image }), serve(api, "bridged", { image, mode: "bridge" })]);
  for (const instance of instances) {
    expect(instance.url).toContain("//127.0.0.1:");
    await checksPass(api, instance);
  }

  await compose("up", "-d", "--no-deps", "us-client-1");
  const isAdopted = async () => (await call("GET", `${api}/v1/node/${earlierNode}`)).status === 200;
  await until("the node of an earlier release is back", isAdopted, PATIENCE);

  await compose("down", "-v");
  await expectAll(instances, "ECONNREFUSED");
  expect((await run("docker", ["ps", "-aq", "--filter", `label=steppe.compose_project=${project}`])).stdout).toBe("");
});
