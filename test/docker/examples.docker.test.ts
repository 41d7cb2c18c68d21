// The examples for testcontainers, on images of this checkout.
import { afterAll, expect } from "vitest";
import { buildImages, findEngine } from "./engine.ts";
import { engineContents } from "./engine-contents.ts";

process.env.DOCKER_HOST = findEngine();
// It would have to come from a registry.
process.env.TESTCONTAINERS_RYUK_DISABLED = "true";
buildImages("dev", false);

const before = engineContents();
afterAll(() => expect(before).toEqual(expect.arrayContaining(engineContents())));

await import("../../examples/testing/container.test.ts");
await import("../../examples/testing/joined-container.test.ts");
