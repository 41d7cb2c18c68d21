import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { dockerWith, pauseContainer, streamDocker } from "./docker.ts";

// A fake `docker` whose engine hangs: it ignores SIGTERM, and a child process keeps its output open, as a plugin would.
const folder = mkdtempSync(join(tmpdir(), "steppe-docker-"));
writeFileSync(join(folder, "docker"), "#!/bin/sh\ntrap '' TERM\nwhile echo waiting; do sleep 0.05; done &\nwait\n", {
  mode: 0o755,
});
afterAll(() => rmSync(folder, { recursive: true }));
const HUNG = { env: { PATH: `${folder}:${process.env.PATH}` }, timeoutMs: 100 };

test("a call that the engine never finishes rejects at its deadline", async () => {
  await expect(dockerWith(HUNG, "ps")).rejects.toThrow("docker ps did not finish within 0.1 s");
});

test("a stream that never ends rejects at its deadline", async () => {
  const streaming = streamDocker(HUNG, ["pull"], ({ stdout }) => stdout.resume());
  await expect(streaming).rejects.toThrow("docker pull did not finish within 0.1 s");
});

/** A fake `docker` whose first `failures` calls fail with `message`. */
function failingDocker(failures: number, message: string) {
  const bin = mkdtempSync(join(folder, "failing-"));
  const script = `echo >>"$0.calls"\n[ $(wc -l <"$0.calls") -gt ${failures} ] || { echo "${message}" >&2; exit 1; }`;
  writeFileSync(join(bin, "docker"), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return { env: { PATH: `${bin}:${process.env.PATH}` }, calls: () => readFileSync(join(bin, "docker.calls")).length };
}
const UNABLE_TO_FREEZE = "Cannot pause container web: OCI runtime pause failed: unable to freeze: unknown";

test("a pause is retried until the container freezes", async () => {
  const cli = failingDocker(2, UNABLE_TO_FREEZE);
  await pauseContainer("web", cli);
  expect(cli.calls()).toBe(3);
});

test.each([
  [UNABLE_TO_FREEZE, 30],
  ["Container web is not running", 1],
])("a pause that keeps failing with %j rejects after %i calls", async (message, calls) => {
  const cli = failingDocker(100, message);
  await expect(pauseContainer("web", cli)).rejects.toThrow(`docker pause: ${message}`);
  expect(cli.calls()).toBe(calls);
});
