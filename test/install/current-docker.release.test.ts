// The other tests' engine is Debian's, on which a crash does not restart a container that was started with `--rm`.
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { ROOT } from "./machine.ts";

test("faults reach joined containers on a current Docker too", async () => {
  const tests = ["npx", "vitest", "run", "--project", "release", "test/docker/joined-containers.release.test.ts"];
  const engine = join(ROOT, "scripts/docker-engine.sh");
  const { stdout } = await promisify(execFile)(engine, ["--current", ...tests], { cwd: ROOT });

  expect(stdout).toMatch(/Test Files.*1 passed/);
});
