// Wrapping keys in a region of several servers: lost disks, emptied files, and changes one server at a time.
import { readdir, readFile, rm, truncate } from "node:fs/promises";
import { join } from "node:path";
import { Cluster, type Part } from "@steppe/cluster";
import { expect, test } from "vitest";
import { watchUntil } from "../support/api.ts";
import { filesContaining } from "../support/lone-server.ts";
import { expectHealth, NEW_KEY, OLD_KEY, ok, read, write } from "./keyring.ts";

const dataOf = (cluster: Cluster, { id }: Part): string => join(cluster.folder, id, "data");

test("no variable or configured key is stored in plaintext, and a reset recovers from lost disks (2 servers)", async () => {
  let configured = "us/server-1";
  const config = ({ id }: Pick<Part, "id">) => (id === configured ? { keyring: { aead: { key: OLD_KEY } } } : {});
  await using cluster = await Cluster.start({ regions: ["us"], servers: 2, clients: 0, config });
  const { servers } = cluster.region("us");
  const [a, b] = servers as [Part, Part];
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
  const [a] = servers as [Part];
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
