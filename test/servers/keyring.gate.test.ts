// Every loss of a wrapping key has a recovery, and neither keys nor variables reach a disk in plaintext.

import { cp } from "node:fs/promises";
import { join } from "node:path";
import { expect, test } from "vitest";
import { call, type Json, watchUntil } from "../support/api.ts";
import { mockTaskJob } from "../support/jobs.ts";
import { loneServer } from "../support/lone-server.ts";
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
  const agent = await (await loneServer()).start("client { enabled = true }");
  await ok(agent, "PUT", "jobs", { Job: mockTaskJob("web") });
  await watchUntil(`${agent.http}/v1/job/web/allocations`, ([it]) => it?.ClientStatus === "running");
  const { body } = await watchUntil(`${agent.http}/v1/operator/keyring/keys`, (keys) => keys.length > 0);
  await ok(agent, "PUT", "operator/keyring/rotate");
  const key = `operator/keyring/key/${body[0].KeyID}`;
  expect((await call("DELETE", `${agent.http}/v1/${key}`)).text).toBe("root key in use, cannot delete");
  await ok(agent, "DELETE", `${key}?force=true`);
});
