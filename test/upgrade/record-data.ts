// `node test/upgrade/record-data.ts COMMIT` records what a release stores, in test/upgrade/fixtures/COMMIT-data. Each
// region has a snapshot, and entries after it.
import { match } from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { startNats } from "@steppe/log/internal";
import { eventually } from "@steppe/runtime/internal";
import { startAll } from "../servers/replicated.ts";
import { releaseCommand } from "./releases.ts";
import { machinesOf, Site } from "./site.ts";
import { api, bootstrap, createVolume, readBack, saveSnapshot, untilKeys, untilRunning, write } from "./written.ts";

const commit = process.argv[2];
if (commit === undefined) throw new Error("usage: node test/upgrade/record-data.ts COMMIT");
const steppe = releaseCommand(commit);
const target = join(import.meta.dirname, `fixtures/${commit}-data`);
mkdirSync(target);
await using site = new Site();
await using nats = await startNats({ storeDir: join(site.folder, "nats") });

async function startAlone(name: string, config: object): Promise<string> {
  await site.start(name, steppe, { server: { enabled: true }, acl: { enabled: true }, ...config });
  return site.http(name);
}

async function fill(http: string) {
  await bootstrap(http);
  await untilKeys(http);
  const before = await write(http, "before", true);
  const snapshot = await saveSnapshot(http);
  await api(http, "operator/keyring/rotate", {});
  return { snapshot, before, all: { ...before, ...(await write(http, "after", true)) } };
}

const embedded = await fill(await startAlone("embedded", {}));
await site.start("node", steppe, { client: { enabled: true, servers: [site.rpc("embedded")] } });
for (const job of ["before", "after"]) await untilRunning(site.http("embedded"), job);
const volume = await createVolume(site.http("embedded"), "kept");
for (const name of ["node", "embedded"]) await site.stop(name);
const journal = await fill(await startAlone("journal", { nats: { servers: [nats.url], replicas: 1 } }));
await site.stop("journal");
await nats.stop();

// Three servers that run their own NATS, and that have seen another region.
await using machines = machinesOf(() => steppe);
const three = await machines.three("global", "acl { enabled = true }");
await startAll(three);
const replicated = await fill(three[0].http);
await site.start("far", steppe, {
  region: "far",
  server: { enabled: true, join: [`127.0.0.1:${three[0].ports.rpc}`] },
});
for (const { http, dataDir } of three) {
  await readBack(http, replicated.all);
  const stored = () => readFileSync(join(dataDir, "server/membership.json"), "utf8");
  await eventually("the other region is stored", async () => match(stored(), /far/));
}
for (const machine of three) await machine.stop();

function pack(archive: string, folder: string, names: readonly string[]): void {
  execFileSync("tar", ["-czf", join(target, `${archive}.tar.gz`), "-C", folder, ...names]);
}

for (const name of ["embedded", "node", "journal", "nats"]) pack(name, site.folder, [name]);
pack(
  "three",
  machines.folder,
  three.map(({ name }) => name),
);
writeFileSync(join(target, "operator-snapshot.gz"), gzipSync(embedded.snapshot));
const written = {
  embedded: embedded.all,
  snapshot: embedded.before,
  journal: journal.all,
  three: replicated.all,
  volume,
  gossip: three.map(({ gossip }) => gossip),
};
writeFileSync(join(target, "written.json"), `${JSON.stringify(written, null, 2)}\n`);
