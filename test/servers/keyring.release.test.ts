// Every loss of a wrapping key has a recovery, and neither keys nor variables reach a disk in plaintext.

import { cp, readdir, readFile, rm, truncate } from "node:fs/promises";
import { join } from "node:path";
import { Cluster, type ClusterProcess } from "@steppe/cluster";
import { expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob, TEST_DRIVERS } from "../support/jobs.ts";
import { filesContaining, loneServer } from "../support/lone-server.ts";
import { startSteppe } from "../support/steppe.ts";
import { expectHealth, NEW_KEY, OLD_KEY, ok, read, type Server, write } from "./keyring.ts";

async function operator({ http }: Server, ...args: string[]): Promise<{ code: number | null; text: string }> {
  const command = await startSteppe(["operator", ...args.slice(0, 2), "-address", http, ...args.slice(2)]);
  await command.ended;
  return { code: command.child.exitCode, text: command.lines.map(({ msg }) => msg).join("\n") };
}

test("a snapshot restored without its key warns; a reset makes variables writable and destroys none", async () => {
  const [old, fresh] = [await loneServer(), await loneServer()];
  const [before, agent] = await Promise.all([old.start(), fresh.start()]);
  for (const path of ["deleted", "overwritten", "kept"]) await write(before, path, "old");
  const file = join(old.folder, "snapshot");
  await operator(before, "snapshot", "save", file);
  expect((await call("PUT", `${before.http}/v1/operator/keyring/reset`)).text).toContain("needs no reset");
  await before.process.stop();

  expect((await operator(agent, "snapshot", "restore", file)).text).toMatch(/Warning: .*wrapping key.*keyring reset/);
  await expectHealth(agent, 500, /^variables cannot be read or written/);
  await ok(agent, "DELETE", "var/deleted");
  expect(await operator(agent, "keyring", "reset")).toMatchObject({ code: 0 });
  const conflict = await call("PUT", `${agent.http}/v1/var/overwritten?cas=0`, { Items: { word: "new" } });
  expect(conflict.status).toBe(409);
  await write(agent, `overwritten?cas=${JSON.parse(conflict.text).ModifyIndex}`, "new");
  const { Lock } = await ok(agent, "PUT", "var/kept?lock-acquire", { Lock: { TTL: "1h" } });
  await ok(agent, "PUT", "var/kept?lock-release", { Lock: { ID: Lock.ID } });
  await ok(agent, "PUT", "operator/keyring/rotate?full=true");
  await expectHealth(agent, 200, /^1 variable cannot be read/);
  const retiring: Json[] = await ok(agent, "GET", "operator/keyring/keys");
  const forced = await call("DELETE", `${agent.http}/v1/operator/keyring/key/${retiring[0].KeyID}?force=true`);
  expect(forced.text).toContain("not yet re-encrypted");
  expect(await operator(agent, "keyring", "status")).toEqual({
    code: 1,
    text: expect.stringMatching(/default +kept$/),
  });

  await cp(join(old.dataDir, "server/keyring"), join(fresh.dataDir, "server/keyring"), { recursive: true });
  await expectHealth(agent, 200, /^ok$/);
  expect([await read(agent, "kept"), await read(agent, "overwritten")]).toEqual(["old", "new"]);
  const isRekeyed = (keys: Json[]): boolean => keys.every(({ State }) => State !== "rekeying");
  const { body: keys } = await watchUntil(`${agent.http}/v1/operator/keyring/keys`, isRekeyed);
  await ok(agent, "DELETE", `operator/keyring/key/${keys[0].KeyID}`);
});

test("a single server logs that its wrapping key was replaced, and rewraps once both keys are configured", async () => {
  const server = await loneServer();
  const block = (key: string, more = ""): string => `keyring "aead" {\n key = "${key}"\n ${more}\n}\n`;
  await write(await server.start(block(OLD_KEY)), "app", "secret");
  const replaced = await server.start(block(NEW_KEY));
  await replaced.process.line(({ msg }) => msg.startsWith("variables cannot be read or written"));
  const both = await server.start(block(NEW_KEY) + block(OLD_KEY, 'name = "old"\n active = false'));
  await both.process.line(({ msg }) => msg === "root keys were rewrapped");
  expect(await read(await server.start(block(NEW_KEY)), "app")).toBe("secret");
});

test("a key that signed the identity of a running task is removed only by force", async () => {
  const agent = await (await loneServer()).start(`client { enabled = true }${TEST_DRIVERS}`);
  await ok(agent, "PUT", "jobs", { Job: mockTaskJob("web") });
  await watchUntil(`${agent.http}/v1/job/web/allocations`, ([it]) => it?.ClientStatus === "running");
  const { body } = await watchUntil(`${agent.http}/v1/operator/keyring/keys`, (keys) => keys.length > 0);
  await ok(agent, "PUT", "operator/keyring/rotate");
  const key = `operator/keyring/key/${body[0].KeyID}`;
  expect((await call("DELETE", `${agent.http}/v1/${key}`)).text).toBe("root key in use, cannot delete");
  await ok(agent, "DELETE", `${key}?force=true`);
});

test("only a full rotation discards the key that was due to become active", async () => {
  const agent = await (await loneServer()).start();
  await write(agent, "app", "secret");
  const states = async () => (await ok(agent, "GET", "operator/keyring/keys")).map(({ State }: Json) => State);
  await ok(agent, "PUT", `operator/keyring/rotate?publish_time=${Date.now() + 3_600_000}000000`);
  await ok(agent, "PUT", "operator/keyring/rotate");
  expect(await states()).toContain("prepublished");
  await ok(agent, "PUT", "operator/keyring/rotate?full=true");
  expect(await states()).not.toContain("prepublished");
});

const dataOf = (cluster: Cluster, { id }: ClusterProcess): string => join(cluster.folder, id, "data");

test("no variable or configured key is stored in plaintext, and a reset recovers from lost disks (2 servers)", async () => {
  let configured = "us/server-1";
  const config = ({ id }: Pick<ClusterProcess, "id">) =>
    id === configured ? { keyring: { aead: { key: OLD_KEY } } } : {};
  await using cluster = await Cluster.start({ regions: ["us"], servers: 2, clients: 0, config });
  const { servers } = cluster.region("us");
  const [a, b] = servers as [ClusterProcess, ClusterProcess];
  await write(a, "first", "first-secret-7f3");
  expect(await read(b, "first")).toBe("first-secret-7f3");
  expect(await filesContaining(cluster.folder, "first-secret-7f3")).toEqual([]);
  expect(await filesContaining(cluster.folder, OLD_KEY)).toEqual([join(cluster.folder, a.id, "agent.json")]);

  configured = "";
  await Promise.all(servers.map((it) => it.stop()));
  for (const server of servers) await rm(dataOf(cluster, server), { recursive: true });
  await Promise.all(servers.map((it) => it.start()));
  for (const server of servers) await expectHealth(server, 500, /keyring reset/);
  await ok(b, "PUT", "operator/keyring/reset");
  await write(a, "first", "again");
  expect(await read(b, "first")).toBe("again");
  for (const server of servers) await expectHealth(server, 200, /^ok$/);
});

test("an emptied key file is fetched again, and a key is set, changed and unset one server at a time (2 servers)", async () => {
  let key: string | undefined;
  const config = () => (key === undefined ? {} : { keyring: { aead: { key } } });
  await using cluster = await Cluster.start({ regions: ["us"], servers: 2, clients: 0, config });
  const { servers } = cluster.region("us");
  const [a] = servers as [ClusterProcess];
  await write(a, "app", "secret");
  const folder = join(dataOf(cluster, a), "server/keyring");
  for (const name of await readdir(folder)) await truncate(join(folder, name));
  for (key of [OLD_KEY, NEW_KEY, undefined]) {
    const [{ ModifyIndex }] = await ok(a, "GET", "operator/keyring/keys");
    for (const server of servers) {
      await server.stop();
      await server.start();
      expect(await read(server, "app")).toBe("secret");
    }
    await watchUntil(`${a.http}/v1/operator/keyring/keys`, ([it]) => it.ModifyIndex > ModifyIndex);
  }
  expect(await readFile(a.logFile, "utf8")).toContain("a file in server/keyring is ignored");
  await Promise.all(servers.map((it) => it.stop()));
  await a.start();
  expect(await read(a, "app")).toBe("secret");
  for (const text of [OLD_KEY, NEW_KEY]) expect(await filesContaining(cluster.folder, text)).toEqual([]);
});
