// The examples that need Docker, on images of this checkout.
import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect } from "vitest";
import { buildImages, findEngine, ROOT } from "./engine.ts";
import { engineContents } from "./engine-contents.ts";
import { importSmallImage } from "./small-image.ts";

process.env.DOCKER_HOST = findEngine();
// Ryuk's image would have to be pulled from a registry.
process.env.TESTCONTAINERS_RYUK_DISABLED = "true";
buildImages();

const before = engineContents();
afterAll(() => expect(before).toEqual(expect.arrayContaining(engineContents())));

await import("../../examples/testing/container.test.ts");
await import("../../examples/testing/joined-container.test.ts");

describe("examples/testing/image", async () => {
  beforeAll(() => {
    importSmallImage("shop-base:dev");
    const context = join(ROOT, "examples/testing/image");
    execFileSync("docker", ["build", "--quiet", "--build-arg=BASE=shop-base:dev", "--tag=shop:dev", context]);
  });
  await import("../../examples/testing/image/partition.test.mts");
});
