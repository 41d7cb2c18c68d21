// `steppe chaos run -compose` on the examples.
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ChaosResult } from "@steppe/chaos";
import { eventually } from "@steppe/runtime/internal";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { EXAMPLES, newFolder } from "../chaos/databases/example.ts";
import { expectCaught } from "../chaos/databases/redis.ts";
import { run } from "../cli/session.ts";
import { follow, readPage } from "../manual/page.ts";
import { Terminal } from "../manual/terminal.ts";
import { steppeIn } from "../support/chaos-command.ts";
import { composeIn, everything, prepareCompose, REDIS_IMAGE, SHOP, SHOP_URL, statesOf } from "./compose-projects.ts";
import { ROOT } from "./engine.ts";
import { docker } from "./sleepers.ts";

beforeAll(prepareCompose);

test("docs/start/test-compose.md works while the user's own project runs, and leaves it untouched", async () => {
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
  const { containers }: ChaosResult = JSON.parse(readFileSync(join(shop, "out/result.json"), "utf8"));
  expect(statesOf(containers)).toMatchObject({ "app-1": "up", "db-1": "up down up" });
  expect(containers?.flatMap(({ restartsAtMs }) => restartsAtMs)).toEqual([]);
  expect([everything(), starts()]).toEqual(before);
});

test("the README's chaos run of a Compose project passes, and leaves nothing", async () => {
  const [command = "false"] = /^bin\/steppe chaos run [^`]+/m.exec(readPage("README.md")) ?? [];
  const before = everything();
  const output = await run(command, { cwd: ROOT, env: { ...process.env, XDG_CACHE_HOME: newFolder() } });
  expect(output).toMatch(/^Passed: (?!.*\[exit)/ms);
  expect(output).not.toMatch(/running cluster|own state/);
  expect(everything()).toEqual(before);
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
