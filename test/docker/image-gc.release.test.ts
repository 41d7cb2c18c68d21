// Image garbage collection on a real engine removes what the agent pulled, and nothing else.
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { compileDockerOptions, contextOf, silent, startRequest } from "@steppe/node-agent/internal";
import { createClock } from "@steppe/runtime";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { Engine } from "../../packages/node-agent/src/drivers/docker/engine.ts";
import { Images } from "../../packages/node-agent/src/drivers/docker/images.ts";
import { TASK_OPTIONS } from "../../packages/node-agent/src/drivers/docker/task-options.ts";
import { readOptions } from "../../packages/node-agent/src/drivers/read-options.ts";
import { findEngine } from "./engine.ts";
import { type Registry, startRegistry } from "./registry.ts";
import { importSmallImage } from "./small-image.ts";

const BUILT = "steppe-test/image-gc:1";
const auth = { username: "ann", password: "secret" };
let dir: string;
let registry: Registry;
let name: string;
let otherTag: string;

const docker = (...args: string[]) => execFileSync("docker", args, { encoding: "utf8" }).trim();
const has = (image: string) => spawnSync("docker", ["image", "inspect", image]).status === 0;

beforeAll(async () => {
  process.env.DOCKER_HOST = findEngine();
  dir = mkdtempSync(join(tmpdir(), "steppe-images-"));
  importSmallImage(BUILT);
  registry = await startRegistry(BUILT, auth.username, auth.password);
  // From here on the registry's image and the local one differ.
  docker("rmi", BUILT);
  importSmallImage(BUILT);
  [name, otherTag] = [`${registry.address}/app:latest`, `${registry.address}/app:mine`];
});
afterEach(() => void spawnSync("docker", ["rmi", name, otherTag]));
afterAll(() => {
  registry.close();
  docker("rmi", BUILT);
  rmSync(dir, { recursive: true });
});

/** Each call simulates a restart of the named agent. */
function imagesOf(agent: string): Images {
  const options = compileDockerOptions({ gc: { image_delay: "1ms" } }, process.env);
  return new Images(new Engine(options.endpoint, options.tls), options, createClock(), silent, join(dir, agent));
}

function provide(image: string, agent = "a"): Promise<string> {
  const task = readOptions({ image, auth: [auth] }, TASK_OPTIONS, "config");
  return imagesOf(agent).provide(contextOf(dir, {}), task, startRequest());
}

async function collect(id: string): Promise<void> {
  const images = imagesOf("a");
  images.use(id, "task");
  await images.release(id, "task");
}

test("a pulled image is removed, also after a restart of the agent", async () => {
  const id = await provide(name);
  await collect(await provide(name));
  expect(has(id)).toBe(false);
});

test("an image pulled by digest is removed", async () => {
  const id = await provide(name);
  const digest = docker("inspect", "-f", "{{index .RepoDigests 0}}", name);
  await collect(id);
  await collect(await provide(digest));
  expect(has(id)).toBe(false);
});

test("an image that was there before stays, with or without a repository digest", async () => {
  await provide(name, "someone else");
  for (const image of [name, BUILT]) await collect(await provide(image));
  expect([has(name), has(BUILT)]).toEqual([true, true]);
});

test("a user's tag on a pulled image stays", async () => {
  const id = await provide(name);
  docker("tag", name, otherTag);
  await collect(id);
  expect([has(name), has(otherTag)]).toEqual([false, true]);
});

test("a local build that took over the pulled name stays", async () => {
  const id = await provide(name);
  docker("tag", BUILT, name);
  await collect(id);
  expect([has(id), has(name)]).toEqual([false, true]);
});
