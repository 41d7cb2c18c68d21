// What servers of cb24cca left on disk opens whole, with tokens, policies, root keys and encrypted variables.
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { startNats } from "@steppe/log/internal";
import { expect, test } from "vitest";
import { call } from "../kit/api.ts";
import { CURRENT } from "../upgrade/releases.ts";
import { Site, WAIT_MS } from "../upgrade/site.ts";
import { AS_MANAGEMENT, readBack, type Written, write } from "../upgrade/written.ts";

const FIXTURES = join(import.meta.dirname, "fixtures/cb24cca-data");
const WRITTEN: Record<"embedded" | "snapshot" | "journal", Written> = JSON.parse(
  readFileSync(join(FIXTURES, "written.json"), "utf8"),
);
const SERVER = { server: { enabled: true, bootstrap_expect: 1 }, acl: { enabled: true } };

function unpack({ folder }: Site, name: string): string {
  execFileSync("tar", ["-xzf", join(FIXTURES, `${name}.tar.gz`), "-C", folder]);
  return join(folder, name);
}

test("a data folder on the embedded log, then an operator's snapshot of it", async () => {
  await using site = new Site();
  unpack(site, "embedded");
  const server = await site.start("embedded", CURRENT, SERVER);
  const http = site.http("embedded");
  await readBack(http, { ...WRITTEN.embedded, ...(await write(http, "later", true)) });

  const body = gunzipSync(readFileSync(join(FIXTURES, "operator-snapshot.gz")));
  const restored = await fetch(`${http}/v1/operator/snapshot`, { method: "PUT", body, headers: AS_MANAGEMENT });
  expect(restored.status).toBe(200);
  await server.line(({ msg }) => msg === "server restarted", WAIT_MS);
  await readBack(http, WRITTEN.snapshot);
  expect((await call("GET", `${http}/v1/var/after`, undefined, { headers: AS_MANAGEMENT })).status).toBe(404);
});

test.concurrent.each(["kept", "lost"])("a journal whose log in NATS is %s", async (log) => {
  await using site = new Site();
  await using nats = await startNats(log === "kept" ? { storeDir: unpack(site, "nats") } : {});
  unpack(site, "journal");
  await site.start("journal", CURRENT, { ...SERVER, nats: { servers: [nats.url], replicas: 1 } });
  const http = site.http("journal");
  await readBack(http, { ...WRITTEN.journal, ...(await write(http, "later", true)) });
});
