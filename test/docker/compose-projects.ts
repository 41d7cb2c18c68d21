// The Compose examples, on images of this machine's own programs.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import type { ChaosResult } from "@steppe/chaos";
import { composeCommand, useCompose2 } from "./compose.ts";
import { buildImages, findEngine, ROOT } from "./engine.ts";
import { engineContents } from "./engine-contents.ts";
import { buildRedisImage } from "./redis-image.ts";
import { docker } from "./sleepers.ts";

/** Redis plus busybox. Not named `redis:7` as in the examples, because the engine may have the real image. */
export const REDIS_IMAGE = "steppe-test/redis:7";
export const SHOP = join(ROOT, "examples/compose");
export const SHOP_URL = "http://127.0.0.1:8080/";

export function prepareCompose(): void {
  process.env.DOCKER_HOST = findEngine();
  useCompose2();
  buildImages();
  buildRedisImage(REDIS_IMAGE);
  Object.assign(process.env, { REDIS_IMAGE, NODE_IMAGE: "steppe-local/node" });
}

/** Runs the user's own Compose. */
export function composeIn(cwd: string, ...args: string[]): string {
  const [program = "", ...first] = composeCommand();
  return execFileSync(program, [...first, ...args], { cwd, encoding: "utf8", stdio: "pipe" });
}

/** The names of the engine's containers, volumes, networks and tagged images. */
export function everything(): string[] {
  const images = docker("images", "--filter=dangling=false", "--format={{.Repository}}:{{.Tag}}").split("\n");
  return [...engineContents(), ...images].sort();
}

export function statesOf(containers: ChaosResult["containers"] = []): Record<string, string> {
  return Object.fromEntries(containers.map(({ name, samples }) => [name, samples.map((it) => it.state).join(" ")]));
}
