import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { inspectAll } from "./docker.ts";

const folder = mkdtempSync(join(tmpdir(), "steppe-engine-"));
const socket = join(folder, "s");
const engine = createServer(({ url = "" }, response) => {
  const id = url.split("/")[2];
  response.writeHead(Number(id) || 200).end(JSON.stringify({ id }));
});
await once(engine.listen(socket), "listening");
const RELAY = `process.stdin.pipe(net.connect("${socket}")).pipe(process.stdout)`;
// A fake `docker`, which relays to the engine but cannot run any other command.
writeFileSync(
  join(folder, "docker"),
  `#!/bin/sh\n[ "$2" != dial-stdio ] || exec "${process.execPath}" -e '${RELAY}'\necho Cannot connect >&2; exit 1`,
  { mode: 0o755 },
);

afterEach(() => vi.unstubAllEnvs());
afterAll(() => {
  engine.close();
  rmSync(folder, { recursive: true });
});

function useEngine(address: string, path = folder): void {
  vi.stubEnv("DOCKER_HOST", address);
  vi.stubEnv("PATH", path);
}

test.each([
  ["a local socket", `unix://${socket}`],
  ["the CLI", "ssh://elsewhere"],
])("through %s, an inspection skips what is gone, and rejects on the engine's error", async (_, address) => {
  useEngine(address);

  expect(await inspectAll(["web", "404"])).toEqual([{ id: "web" }]);
  await expect(inspectAll(["500"])).rejects.toThrow("with 500");
});

test("the CLI says why an engine cannot be reached", async () => {
  useEngine(`unix://${socket}.none`);
  await expect(inspectAll(["web"])).rejects.toThrow("docker ps: Cannot connect");

  useEngine("ssh://elsewhere", join(folder, "none"));
  await expect(inspectAll(["web"])).rejects.toThrow("docker is not on PATH");
});
