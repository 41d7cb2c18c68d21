// `steppe chaos run -compose` on the examples.
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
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
import { BACKEND_IMAGES, buildBackendImages, copyBackend } from "./backend-images.ts";
import { composeIn, everything, prepareCompose, REDIS_IMAGE, SHOP, SHOP_URL, statesOf } from "./compose-projects.ts";
import { ROOT } from "./engine.ts";
import { docker } from "./sleepers.ts";

beforeAll(prepareCompose);

/** Without the database's health check, which would run a `docker exec` in each second of the test. */
async function upOwnBackend(folder: string): Promise<void> {
  const override = join(newFolder(), "override.yaml");
  writeFileSync(override, "services: { db: { healthcheck: { disable: true } } }");
  const up = ["--file=compose.yaml", `--file=${override}`, "up", "--detach", "--no-deps"];
  composeIn(folder, ...up, "db");
  onTestFinished(
    () => void composeIn(tmpdir(), "--project-name=backend", "down", "--timeout=0", "--volumes", "--rmi=local"),
  );
  composeIn(folder, "build", `--build-arg=NODE_IMAGE=${BACKEND_IMAGES.NODE_IMAGE}`);
  await eventually(() => docker("exec", "backend-db-1", "pg_isready", "-U", "postgres"));
  composeIn(folder, ...up, "api", "worker");
}

test("docs/start/test-compose.md works while the user's own project runs, and leaves it untouched", async () => {
  buildBackendImages();
  const env = { DOCKER_HOST: process.env.DOCKER_HOST, REDIS_IMAGE, ...BACKEND_IMAGES };
  const terminal = await Terminal.open(env);
  const backend = join(terminal.cwd, "backend");
  copyBackend(backend);
  cpSync(SHOP, join(terminal.cwd, "compose"), { recursive: true });
  writeFileSync(join(backend, ".env"), `POSTGRES_IMAGE=${env.POSTGRES_IMAGE}\n`);
  await upOwnBackend(backend);
  const orders = async () => await (await fetch(`${SHOP_URL}orders`)).text();
  await eventually(async () => expect(await orders()).toBe(""));
  const starts = () => docker("inspect", "--format={{.State.StartedAt}}", "backend-api-1", "backend-db-1");
  const before = [everything(), starts()];
  const page = readPage("docs/start/test-compose.md");
  expect(page).toContain(readPage("examples/backend/orders.hcl"));

  await terminal.run("cd backend");
  await follow(page, terminal);

  expect(readFileSync(join(backend, "out/logs/compose.logs/api-1.log"), "utf8")).toContain("the API listens");
  const { containers }: ChaosResult = JSON.parse(readFileSync(join(backend, "out/result.json"), "utf8"));
  expect(statesOf(containers)).toMatchObject({ "api-1": "up down up", "worker-1": "up" });
  expect(containers?.flatMap(({ restartsAtMs }) => restartsAtMs)).toEqual([]);
  expect([everything(), starts(), await orders()]).toEqual([...before, ""]);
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
  const [folder, before] = [newFolder(), everything()];
  const db = { image: REDIS_IMAGE, volumes: ["data:/data"], healthcheck: { test: "true", interval: "1h" } };
  const app = { image: REDIS_IMAGE, depends_on: { db: { condition: "service_healthy" } } };
  writeFileSync(join(folder, "compose.yaml"), JSON.stringify({ services: { db, app }, volumes: { data: {} } }));
  const flags = ["-compose", "compose.yaml", "-regions", "eu", "-compose-regions", "eu", "-probe", "true"];
  const ended = await steppeIn(folder, ["chaos", "run", ...flags], (stderr, child) => {
    if (stderr.includes("Waiting for db") && !child.killed) child.kill("SIGINT");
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
