import { onTestFinished, test } from "vitest";
import { expectPulledImageToRun, startEngines } from "./engines.ts";

test("podman: a pulled image runs with its variables and files; its output and exit code arrive whole", async () => {
  const engines = await startEngines();
  onTestFinished(() => engines.close());
  await expectPulledImageToRun(engines, "podman");
});
