// `steppe chaos run -compose` on the examples.
import { readFileSync, writeFileSync } from "node:fs";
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

const ON_SHOP = ["run", "-compose", join(SHOP, "compose.yaml"), "-probe", SHOP_URL];
const hitsOf = ({ faults }: ChaosResult) => faults.map(({ text, alsoHit }) => `${text}: ${alsoHit}`);

beforeAll(prepareCompose);

test("the shop fails when its database is cut off, although the user's own project answers on its port", async () => {
  composeIn(SHOP, "up", "--detach");
  onTestFinished(() => void composeIn(SHOP, "down", "--timeout=0", "--rmi=local"));
  await eventually(async () => expect((await fetch(SHOP_URL)).status).toBe(200));
  const starts = () => docker("inspect", "--format={{.State.StartedAt}}", "compose-app-1", "compose-db-1");
  const before = [everything(), starts()];

  const cwd = newFolder();
  const result = await chaos<ChaosResult>(3, [...ON_SHOP, "-fault", "partition eu", "-duration", "8s"], cwd);

  expect(hitsOf(result)).toEqual(["partition eu: container db-1"]);
  expect(result.expectations.filter(({ status }) => status !== "held")).toMatchObject([
    { name: `${SHOP_URL}: no outage longer than 5s`, violations: [{ text: expect.stringContaining("status 503") }] },
  ]);
  expect(readFileSync(join(cwd, "out/logs/compose.logs/app-1.log"), "utf8")).toContain("the shop listens");
  expect([everything(), starts()]).toEqual(before);
});

test("the shop passes a fault that spares both services", async () => {
  const result = await chaos<ChaosResult>(0, [...ON_SHOP, "-fault", "cut eu", "-duration", "7s"]);
  expect(hitsOf(result)).toEqual(["cut eu: the control plane of eu"]);
});

test("docs/start/test-compose.md", async () => {
  const { DOCKER_HOST, NODE_IMAGE } = process.env;
  const terminal = await Terminal.open({ DOCKER_HOST, NODE_IMAGE, REDIS_IMAGE });
  await terminal.run("cd node_modules/steppe/examples/compose");
  await follow(readPage("docs/start/test-compose.md"), terminal);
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
