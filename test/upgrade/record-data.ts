// `node test/upgrade/record-data.ts COMMIT` records what a release stores, in test/agent/fixtures/COMMIT-data. Each
// region has a snapshot, and entries after it.
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { startNats } from "@steppe/log/internal";
import { releaseCommand } from "./releases.ts";
import { Site } from "./site.ts";
import { api, bootstrap, saveSnapshot, untilKeys, untilRunning, write } from "./written.ts";

const commit = process.argv[2];
if (commit === undefined) throw new Error("usage: node test/upgrade/record-data.ts COMMIT");
const steppe = releaseCommand(commit);
const target = join(import.meta.dirname, `../agent/fixtures/${commit}-data`);
mkdirSync(target);
await using site = new Site();
await using nats = await startNats({ storeDir: join(site.folder, "nats") });

async function fill(name: string, config: object) {
  await site.start(name, steppe, { server: { enabled: true }, acl: { enabled: true }, ...config });
  const http = site.http(name);
  await bootstrap(http);
  await untilKeys(http);
  const before = await write(http, "before", true);
  const snapshot = await saveSnapshot(http);
  await api(http, "operator/keyring/rotate", {});
  return { snapshot, before, all: { ...before, ...(await write(http, "after", true)) } };
}

const embedded = await fill("embedded", {});
await site.start("node", steppe, { client: { enabled: true, servers: [site.rpc("embedded")] } });
for (const job of ["before", "after"]) await untilRunning(site.http("embedded"), job);
for (const name of ["node", "embedded"]) await site.stop(name);
const journal = await fill("journal", { nats: { servers: [nats.url], replicas: 1 } });
await site.stop("journal");
await nats.stop();

for (const name of ["embedded", "node", "journal", "nats"]) {
  execFileSync("tar", ["-czf", join(target, `${name}.tar.gz`), "-C", site.folder, name]);
}
writeFileSync(join(target, "operator-snapshot.gz"), gzipSync(embedded.snapshot));
const written = { embedded: embedded.all, snapshot: embedded.before, journal: journal.all };
writeFileSync(join(target, "written.json"), `${JSON.stringify(written, null, 2)}\n`);
