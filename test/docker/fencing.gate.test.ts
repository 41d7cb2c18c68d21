import { afterAll, test } from "vitest";
import { findEngine } from "./engine.ts";
import { IMAGE } from "./fenced-container.ts";
import { expectKilledWithAgentStopped } from "./fencing.ts";
import { docker } from "./sleepers.ts";
import { importSmallImage } from "./small-image.ts";

afterAll(() => void docker("rmi", "-f", IMAGE));

test("a singleton's container of docker gets its image's stop signal and is killed with the agent stopped", async () => {
  process.env.DOCKER_HOST = findEngine();
  importSmallImage(IMAGE);
  await expectKilledWithAgentStopped({ driver: "docker", endpoint: process.env.DOCKER_HOST });
});
