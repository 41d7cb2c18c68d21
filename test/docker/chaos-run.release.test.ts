import { execFileSync } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { ContainerCluster } from "steppe/testing";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { ONLY_IN_EU, SHOP, steppeIn } from "../support/chaos-command.ts";
import { patientServers } from "../support/patient-servers.ts";
import { expectClientsOnTheirSide } from "../support/region-clients.ts";
import { buildImages, findEngine } from "./engine.ts";

const SMALL = ["-docker", "-regions", "us,eu", "-nats-nodes", "0", "-http-port", "0"];
const CRASH_EU = ["chaos", "run", ...SHOP, "-fault", "crash eu", "-duration", "2s", "-report", "out"];
/** Only an outage that never ends fails the run. */
const RECOVERS = ["-max-outage", "unlimited"];

const cwd = mkdtempSync(join(tmpdir(), "steppe-chaos-test-"));
afterAll(() => removeTreeSync(cwd));

beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  buildImages();
  process.env.STEPPE_IMAGE ??= "steppe:dev";
});

test("in containers that the run starts, a service only in eu fails `crash eu`", async () => {
  const { code, stdout, stderr } = await steppeIn(cwd, [...CRASH_EU, ...SMALL, ...ONLY_IN_EU, "-max-outage", "1s"]);
  expect(code, stderr).toBe(3);
  expect(stdout).toContain("still down at the end");
});

test("on a running container cluster, a service in us and eu survives `crash eu`", async () => {
  onTestFinished(async () => void (await steppeIn(cwd, ["cluster", "down"])));
  expect(await steppeIn(cwd, ["cluster", "up", ...SMALL])).toMatchObject({ code: 0 });
  const { code, stdout, stderr } = await steppeIn(cwd, [...CRASH_EU, ...RECOVERS]);
  expect(code, `${stderr}${stdout}`).toBe(0);
});

test("in containers, a command reaches a task under a partition through the proxy", async () => {
  const address = String.raw`curl -fsS "$NOMAD_ADDR_EU/v1/service/shop?stale" | sed -E 's/.*"Address":"([^"]+)".*"Port":([0-9]+).*/\1:\2/'`;
  const probe = ["-probe", `curl -fsS -p -x "$STEPPE_PROXY" "http://$(${address})/"`];
  const faults = ["-fault", "partition job:shop", "-duration", "3s", "-report", "out"];
  const { code, stdout, stderr } = await steppeIn(cwd, [
    "chaos",
    "run",
    ...SMALL,
    ...SHOP,
    ...ONLY_IN_EU,
    ...probe,
    ...faults,
    ...RECOVERS,
  ]);
  expect(code, `${stderr}${stdout}`).toBe(0);
  expect(stdout).toMatch(/partition job:shop at .* hit shop.web\[0\] \(web\) on eu\/client-1/);
});

test("in containers, clients and probes are on their side of a partition, and are removed", async () => {
  await using cluster = await ContainerCluster.start({
    regions: ["us", "eu"],
    natsNodes: 0,
    workers: 0,
    acl: true,
    config: patientServers,
  });
  await expectClientsOnTheirSide(cluster);
  expect(execFileSync("docker", ["ps", "--quiet", "--filter=name=steppe-client-"], { encoding: "utf8" })).toBe("");
});
