import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { dockerWith, streamDocker } from "./docker.ts";

// Like a CLI whose engine hangs: it ignores SIGTERM, and a plugin of its own keeps its output open.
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
