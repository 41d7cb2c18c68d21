// `steppe chaos run -compose` on the examples.
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ChaosResult } from "@steppe/chaos";
import { eventually } from "@steppe/runtime/internal";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { chaos, EXAMPLES, newFolder } from "../chaos/databases/example.ts";
import { expectCaught } from "../chaos/databases/redis.ts";
import { follow, readPage } from "../manual/page.ts";
import { Terminal } from "../manual/terminal.ts";
import { steppeIn } from "../support/chaos-command.ts";
import { composeIn, everything, prepareCompose, REDIS_IMAGE, SHOP, SHOP_URL } from "./compose-projects.ts";
import { docker } from "./sleepers.ts";

beforeAll(prepareCompose);

test("docs/start/test-compose.md, while the user's own project answers on the shop's port, and is not touched", async () => {
  const { DOCKER_HOST, NODE_IMAGE } = process.env;
  const terminal = await Terminal.open({ DOCKER_HOST, NODE_IMAGE, REDIS_IMAGE });
  const shop = join(terminal.cwd, "compose");
  cpSync(SHOP, shop, { recursive: true });
  composeIn(shop, "up", "--detach");
  onTestFinished(() => void composeIn(SHOP, "down", "--timeout=0", "--rmi=local"));
  await eventually(async () => expect((await fetch(SHOP_URL)).status).toBe(200));
  const starts = () => docker("inspect", "--format={{.State.StartedAt}}", "compose-app-1", "compose-db-1");
  const before = [everything(), starts()];

  await terminal.run("cd compose");
  await follow(readPage("docs/start/test-compose.md"), terminal);

  expect(readFileSync(join(shop, "out/logs/compose.logs/app-1.log"), "utf8")).toContain("the shop listens");
  expect([everything(), starts()]).toEqual(before);
});

test("the shop passes a fault that spares both services", async () => {
  const probes = ["-probe", SHOP_URL, "-probe", "service:app/", "-probe", "tcp://db"];
  const { faults } = await chaos<ChaosResult>(0, [
    "run",
    "-compose",
    SHOP,
    ...probes,
    "-fault",
    "cut eu",
    "-duration",
    "7s",
  ]);
  expect(faults).toMatchObject([{ text: "cut eu", alsoHit: ["the control plane of eu"] }]);
});

test("Ctrl-C while Compose starts the services leaves nothing", async () => {
  const before = everything();
  const ended = await steppeIn(newFolder(), ["chaos", "run", join(EXAMPLES, "redis/compose.hcl")], (stderr, child) => {
    if (stderr.includes("Waiting for redis") && !child.killed) child.kill("SIGINT");
  });
  expect(ended.code, ended.stderr).toBe(130);
  expect(everything()).toEqual(before);
});

test("Redis with Sentinel as a Compose file: a partition causes lost writes and two primaries", async () => {
  const folder = newFolder();
  const scenario = readFileSync(join(EXAMPLES, "redis/compose.hcl"), "utf8")
    .replaceAll("redis:7", REDIS_IMAGE)
    .replace('"compose.yaml"', JSON.stringify(join(EXAMPLES, "redis/compose.yaml")));
  writeFileSync(join(folder, "compose.hcl"), scenario);
  await expectCaught(join(folder, "compose.hcl"));
});
