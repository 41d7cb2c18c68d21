import { createPublicKey, X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { openAuthority } from "@steppe/runtime/certificates";
import { eventually } from "@steppe/runtime/internal";
import { expect, test } from "vitest";
import { clock, TestInstallation, type TestMachine } from "./testing/installation.ts";

const namesOf = ({ machine }: TestMachine) => machine.roster.machines().flatMap((it) => (it.RemoveTime ? [] : it.Name));

test("a server that was down learns of a removal, and does not bring the machine or its token back", async () => {
  const us = new TestInstallation();
  const first = await us.init();
  const eu = await us.join(first.token("server"), "eu", "eu");
  const token = first.token("node");
  const node = await us.join(token, "node");
  await eventually(() => expect(namesOf(eu)).toContain("node"));
  await eu.stop();
  first.machine.remove(node.machine.self, clock.wallNs());
  expect(await node.removed).toContain("machine node.us was removed");

  // At another address, too.
  const back = await us.start(eu.machine.folder);
  await eventually(() => expect(namesOf(back).sort()).toEqual(["eu", "first"]));
  await eventually(() => expect(first.machine.roster.machine(back.machine.id)).toEqual(back.machine.self));
  expect(back.machine.ownerOf(node.machine.self.KeyHash)).toBeUndefined();
  await expect(us.enroll(first.token("node"), { Name: "node" }, node.machine.folder)).rejects.toThrow("was removed");
  await expect(us.enroll(token, { Name: "node" })).rejects.toThrow("was revoked");
});

test("a node learns its region's servers and nothing else, also once the server that it joined is gone", async () => {
  const us = new TestInstallation();
  const first = await us.init();
  const node = await us.join(first.token("node"), "node");
  await us.join(first.token("server"), "eu", "eu");
  const second = await us.join(first.token("server"), "second");
  await eventually(() => expect(node.machine.roster.machine(second.machine.id)).toEqual(second.machine.self));

  first.machine.remove(first.machine.self, clock.wallNs());
  await eventually(async () => expect(await first.receipts.unconfirmed()).toEqual([]));
  await first.stop();
  await us.join(second.token("server"), "third");
  await eventually(() => expect(namesOf(node).sort()).toEqual(["node", "second", "third"]));
  expect(node.machine.roster.tokens()).toEqual([]);
});

test("a node renews a certificate that has expired", async () => {
  const us = new TestInstallation();
  const first = await us.init();
  const folder = await us.enroll(first.token("node"), { Name: "node" });
  const { caFile, caKeyFile } = first.machine.folder;
  const authority = await openAuthority(readFileSync(caFile, "utf8"), readFileSync(caKeyFile, "utf8"));
  const expired = { commonName: "old", dnsNames: [], ipAddresses: [], days: -1, backdatedMs: 2 * 86_400_000 };
  folder.write(folder.certFile, await authority.certify(createPublicKey(readFileSync(folder.keyFile)), expired));
  await (await us.start(folder)).renewed;
  const daysLeft = (+new X509Certificate(readFileSync(folder.certFile)).validToDate - Date.now()) / 86_400_000;
  expect(daysLeft).toBeCloseTo(90, 0);
});
