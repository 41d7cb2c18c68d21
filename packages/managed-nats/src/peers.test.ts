import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createFiles } from "@steppe/runtime";
import { createStepClock } from "@steppe/runtime/internal";
import { expect, onTestFinished, test } from "vitest";
import { Peers } from "./peers.ts";
import type { Sighting } from "./probe.ts";

const [SELF, B, C, D] = ["10.0.0.1:4648", "10.0.0.2:4648", "10.0.0.3:4648", "10.0.0.4:4648"] as const;
const peer = (certificate = ""): Sighting => ({ kind: "peer", certificate });

function world() {
  const folder = mkdtempSync(join(tmpdir(), "steppe-peers-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [clock, path, there] = [createStepClock(), join(folder, "peers.json"), new Map<string, Sighting>()];
  const probe = async (address: string): Promise<Sighting> => there.get(address) ?? { kind: "silent", why: "" };
  const open = async (staysOnLoopback = false) => {
    const peers = new Peers({ files: createFiles(), path, clock, self: SELF, expected: 3, staysOnLoopback, probe });
    await peers.load();
    return peers;
  };
  return { path, there, open };
}

test("only a join address with a server of this region becomes a route, with the certificate last seen there", async () => {
  const { there, open } = world();
  const peers = await open();
  there.set(B, peer("first")).set(C, { kind: "stranger", why: "" });
  expect((await peers.survey([SELF, B, C, D])).changed).toBe(true);
  expect([peers.addresses, peers.certificates]).toEqual([[B], ["first"]]);
  there.delete(B);
  expect((await peers.survey([B])).changed).toBe(false);
  there.set(B, peer("second"));
  await peers.survey([B]);
  expect(peers.certificates).toEqual(["second"]);
});

test("an announced server's route survives a restart, until the region is complete without it", async () => {
  const { there, open } = world();
  const before = await open();
  for (const address of [B, C, D]) there.set(address, peer());
  before.hear("c", C);
  await before.survey([B]);

  const peers = await open();
  there.delete(C);
  await peers.survey([B]);
  expect(peers.addresses).toEqual([B, C]);
  for (const address of [SELF, B, D]) peers.hear(address, address);
  expect(peers.isComplete).toBe(false);
  await peers.survey([B]);
  expect([peers.addresses, peers.isComplete]).toEqual([[B, D], true]);
});

test.each(["{", '{"format":2,"routes":{}}'])("the peers file %s is refused with a remedy", async (text) => {
  const { path, open } = world();
  writeFileSync(path, text);
  await expect(open()).rejects.toThrow("Delete the file; this server will then find the others through retry_join");
});

test("an indirectly known server is unrouted until it has announced itself and its route is stored", async () => {
  const { there, open } = world();
  const peers = await open();
  there.set(C, peer());
  expect(peers.unrouted([SELF, C])).toBe(C);
  await peers.survey([C]);
  expect(peers.unrouted([SELF, C])).toBe(C);
  peers.hear("c", C);
  expect(peers.unrouted([SELF, C])).toBeUndefined();
});

test("a server that stays on loopback has no route to another address, listed or stored", async () => {
  const { there, open } = world();
  const local = "127.0.0.1:5648";
  there.set(B, peer()).set(local, peer());
  await (await open()).survey([B]);
  const peers = await open(true);
  expect(peers.addresses).toEqual([]);
  const { seen } = await peers.survey([B, local]);
  expect(peers.addresses).toEqual([local]);
  expect(seen.get(B)).toMatchObject({ why: expect.stringContaining("bind_addr") });
});
