import { afterAll, test } from "vitest";
import { findEngine } from "./engine.ts";
import { IMAGE } from "./fenced-container.ts";
import { expectKilledWithAgentStopped } from "./fencing.ts";
import { docker } from "./sleepers.ts";
import { importSmallImage } from "./small-image.ts";

afterAll(() => void docker("rmi", "-f", IMAGE));

test("docker: with the agent paused, a singleton gets its image's stop signal and is then killed", async () => {
  process.env.DOCKER_HOST = findEngine();
  importSmallImage(IMAGE);
  await expectKilledWithAgentStopped({ driver: "docker", endpoint: process.env.DOCKER_HOST });
});
