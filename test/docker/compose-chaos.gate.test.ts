// `steppe chaos run -compose` on the examples.
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ChaosResult } from "@steppe/chaos";
import { eventually } from "@steppe/runtime/internal";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { EXAMPLES, newFolder } from "../chaos/databases/example.ts";
import { expectCaught } from "../chaos/databases/redis.ts";
import { follow, readPage } from "../manual/page.ts";
import { Terminal } from "../manual/terminal.ts";
import { steppeIn } from "../support/chaos-command.ts";
import { composeIn, everything, prepareCompose, REDIS_IMAGE, SHOP, SHOP_URL } from "./compose-projects.ts";
import { docker } from "./sleepers.ts";

beforeAll(prepareCompose);

function statesOf(containers: ChaosResult["containers"] = []): Record<string, string> {
  return Object.fromEntries(containers.map(({ name, samples }) => [name, samples.map((it) => it.state).join(" ")]));
}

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

test("the shop passes faults that spare its services, and the result has the other containers' states", async () => {
  const cwd = newFolder();
  const inAp = { image: REDIS_IMAGE, labels: { "steppe.region": "ap" }, init: true };
  const ping = "timeout 2 redis-cli -h queue ping";
  const services = {
    queue: { ...inAp, command: "redis-server --protected-mode no" },
    worker: { ...inAp, restart: "always", command: ["sh", "-c", `while ${ping}; do sleep 0.2; done; exit 7`] },
    monitor: {
      ...inAp,
      command: "sleep 3600",
      healthcheck: { test: ping, interval: "200ms", retries: 1, start_period: "1m" },
    },
  };
  writeFileSync(join(cwd, "neighbours.yaml"), JSON.stringify({ services }));
  const files = ["-compose", join(SHOP, "compose.yaml"), "-compose", "neighbours.yaml"];
  const probes = ["-probe", SHOP_URL, "-probe", "service:app/", "-probe", "tcp://db"];
  const steps = ["-fault", "cut eu -at 0s", "-fault", "freeze queue -at 0s -for 5s", "-duration", "7s"];

  const ended = await steppeIn(cwd, ["chaos", "run", ...files, ...probes, ...steps, "-json", "-report", "out"]);

  expect(ended.code, ended.stderr).toBe(0);
  const { faults, containers = [], expectations }: ChaosResult = JSON.parse(ended.stdout);
  expect(faults[0]).toMatchObject({ text: "cut eu", alsoHit: ["the control plane of eu"] });
  expect(statesOf(containers)).toEqual({
    "app-1": "up",
    "db-1": "up",
    "monitor-1": expect.stringMatching(/unhealthy up/),
    "queue-1": "up paused up",
    "worker-1": expect.stringMatching(/down up/),
  });
  const { samples = [], restartsAtMs = [] } = containers.at(-1) ?? {};
  expect(restartsAtMs).toHaveLength(samples.filter(({ exitCode }) => exitCode === 7).length);
  expect(ended.stderr).toContain("worker-1 was restarted by its restart policy");
  expect(ended.stderr).toContain(`restarted them: worker-1 (${restartsAtMs.length} time`);
  expect(ended.stderr.match(/(?<=No fault acted directly on the probe )\S+/g)).toEqual(["tcp://db:"]);
  expect(ended.stderr).not.toContain("own state");
  expect(expectations.filter(({ isIncidental }) => isIncidental)).toHaveLength(2);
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
