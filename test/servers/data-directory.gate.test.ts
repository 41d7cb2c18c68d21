// A data directory is private, and one that lost its log never starts an empty region.
import { chmod, readdir, readFile, rename, rm, stat, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Cluster } from "@steppe/cluster";
import { expect, test } from "vitest";
import { storeOf } from "../support/acknowledged.ts";
import { call } from "../support/api.ts";
import { loneServer } from "../support/lone-server.ts";
import { startSteppe } from "../support/steppe.ts";

async function tree(folder: string): Promise<string[]> {
  return [folder, ...(await readdir(folder, { recursive: true })).map((name) => join(folder, name))];
}

async function expectPrivate(paths: readonly string[]): Promise<void> {
  // Temporary files come and go.
  for (const path of paths.filter((it) => !it.endsWith(".new"))) expect((await stat(path)).mode & 0o077, path).toBe(0);
}

test("files with secrets are private, also those of earlier versions; a lost write-ahead log is refused", async () => {
  const server = await loneServer();
  const start = () => server.start("client { enabled = true }");
  const at = (path: string): string => join(server.dataDir, path);
  const secrets = async () => [...(await tree(at("server"))), ...(await tree(at("client")))];
  const first = await start();
  await call("PUT", `${first.http}/v1/var/app`, { Items: { word: "kept" } });
  const file = join(server.folder, "backup");
  await writeFile(`${file}.new`, "mine", { mode: 0o644 });
  await (await startSteppe(["operator", "snapshot", "save", "-address", first.http, file])).ended;
  expect(await readFile(`${file}.new`, "utf8")).toBe("mine");
  await first.process.kill();
  await expectPrivate([file, ...(await secrets())]);

  await rename(at("server/log.db-wal"), at("wal"));
  await expect(start()).rejects.toThrow("log.db-wal, which holds its newest entries, is missing or empty");
  await rename(at("wal"), at("server/log.db-wal"));

  for (const path of ["", "server", "server/snapshots", "server/keyring"]) await chmod(at(path), 0o755);
  for (const path of await secrets()) if (/\.db(-wal|-shm)?$/.test(path)) await chmod(path, 0o644);
  const second = await start();
  expect((await call("GET", `${second.http}/v1/var/app`)).body.Items).toEqual({ word: "kept" });
  await expectPrivate(await secrets());
  // The data directory itself stays open, because it contains the directories of tasks that run as other users.
  expect((await stat(server.dataDir)).mode & 0o777).toBe(0o755);
});

test.each(["journal", "log"])(
  "with durability %s, a server refuses to start when its own files are emptied and NATS is wiped",
  async (durability) => {
    const config = () => ({ server: { durability } });
    await using cluster = await Cluster.start({ regions: ["us"], servers: 1, clients: 0, config });
    const [server, nats] = [cluster.process("us/server-1"), cluster.process("us/nats-1")];
    const folder = join(cluster.folder, server.id, "data/server");
    const empty = async (): Promise<void> => {
      await server.stop();
      for (const path of await tree(folder)) {
        if (path.includes("/journal/")) await truncate(path);
        if (path.includes("/snapshots/")) await rm(path);
      }
    };
    await call("PUT", `${server.http}/v1/namespace/kept`, { Name: "kept" });
    await empty();
    await expectPrivate([
      ...(await tree(folder)),
      join(cluster.folder, nats.id),
      join(cluster.folder, server.id, "agent.json"),
    ]);
    // NATS still has the whole log.
    await server.start();
    expect((await call("GET", `${server.http}/v1/namespace/kept`)).status).toBe(200);

    await empty();
    await nats.kill();
    await rm(storeOf(cluster, nats), { recursive: true });
    await nats.start();
    await expect(server.start()).rejects.toThrow("the region's log is not in NATS");
    await writeFile(join(folder, "log.db"), "");
    await expect(server.start()).rejects.toThrow("log.db, not in NATS. To move it");
  },
);
