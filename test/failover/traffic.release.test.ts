// Real Traefik follows a service's passing instances from region to region.
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, test } from "vitest";
import { steppeIn, TRAEFIK_SCENARIO } from "../support/chaos-command.ts";

test("the Traefik example loses no request", async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "steppe-traefik-"));
  const { code, stdout, stderr } = await steppeIn(folder.path, ["chaos", "run", TRAEFIK_SCENARIO, "-report", "out"]);
  expect(code, stdout + stderr).toBe(0);
  expect(stdout).toMatch(/held +through eu: .*100%/);
});
