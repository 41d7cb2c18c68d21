import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, test } from "vitest";
import { EXAMPLES, newFolder } from "../chaos/databases/example.ts";
import { expectCaught } from "../chaos/databases/redis.ts";
import { buildImages, findEngine } from "./engine.ts";
import { buildRedisImage } from "./redis-image.ts";

/** Not named `redis:7` as in the example, because the engine may have the real image. */
const IMAGE = "steppe-test/redis:7";

beforeAll(() => {
  process.env.DOCKER_HOST = findEngine();
  buildRedisImage(IMAGE);
  buildImages();
  process.env.STEPPE_IMAGE ??= "steppe:dev";
});

/** The arguments that run a copy of docker.hcl on `IMAGE`. */
function scenario(): string[] {
  const folder = newFolder();
  cpSync(join(EXAMPLES, "redis"), folder, { recursive: true });
  const file = join(folder, "docker.hcl");
  writeFileSync(file, readFileSync(file, "utf8").replaceAll("redis:7", IMAGE));
  return ["-var", `image=${IMAGE}`, file];
}

test("Redis as docker tasks: a partition causes lost writes and two primaries", () => expectCaught(...scenario()));
