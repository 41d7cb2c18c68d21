import { createPublicKey, X509Certificate } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { silentLogger as logger } from "@steppe/model";
import { listenForGrpc, serveEnrollment, TlsIdentity, type TlsMaterial } from "@steppe/rpc";
import { createAuthority, createKey } from "@steppe/runtime/certificates";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import type { HeldToken } from "./join-token.ts";
import { redeem } from "./redeem.ts";
import { clock, newFolder, TestInstallation } from "./testing/installation.ts";

test("a node gets a certificate for its own key, and neither the authority's key nor a name of its choice", async () => {
  const us = new TestInstallation();
  const folder = await us.enroll((await us.init()).token("node"), { Name: "server.us.steppe" });
  const certificate = new X509Certificate(readFileSync(folder.certFile));
  expect(certificate.publicKey.equals(createPublicKey(readFileSync(folder.keyFile)))).toBe(true);
  expect(certificate.subjectAltName).toBe("DNS:client.us.steppe, DNS:localhost, IP Address:127.0.0.1");
  expect(existsSync(folder.caKeyFile)).toBe(false);
});

test("a node's token makes neither a server, nor an operator, nor a node of another region", async () => {
  const us = new TestInstallation();
  const first = await us.init();
  const token = first.token("node");
  for (const role of ["server", "operator"] as const)
    await expect(us.enroll({ ...token, role }, { Name: "a" })).rejects.toThrow(`has the role node, not ${role}`);
  await expect(us.enroll(token, { Name: "a", Region: "eu" })).rejects.toThrow("is for nodes of us");
  const node = await us.enroll(token, { Name: "a" });
  await expect(us.enroll({ ...token, role: "server" }, { Name: "a" }, node)).rejects.toThrow("has joined as a node");
  expect(first.machine.roster.servers()).toHaveLength(1);
});

test("a wrong, expired, revoked or spent token gets an error that says which", async () => {
  const us = new TestInstallation();
  const first = await us.init();
  const join = (token: HeldToken) => us.enroll(token, { Name: "node" });
  await expect(join({ ...first.token("node"), Secret: Buffer.alloc(16) })).rejects.toThrow("the token is wrong");
  await expect(join(first.token("node", { ttlNs: 0 }))).rejects.toThrow(/token \w+ expired at 20/);
  const once = first.token("node", { uses: 1 });
  const folder = await join(once);
  await expect(join(once)).rejects.toThrow(/token \w+ is spent/);
  const revoked = first.token("node");
  for (const token of first.machine.roster.tokens()) first.machine.revokeToken(token, clock.wallNs());
  await expect(join(revoked)).rejects.toThrow(/token \w+ was revoked at 20/);
  // The answer to its first attempt may have been lost.
  await expect(us.enroll(once, { Name: "node" }, folder)).resolves.toBe(folder);
});

test("machines that race for a token at two servers use it no more often than it allows", async () => {
  const us = new TestInstallation();
  const first = await us.init();
  const second = await us.join(first.token("server"), "second");
  const token = first.token("node", { uses: 2 });
  await eventually(() => expect(second.machine.roster.tokens()).toHaveLength(2));
  const at = [first, second, first, second, first, second].map(({ machine }) => machine.self.Addresses?.Grpc ?? "");
  const results = await Promise.allSettled(at.map((it) => us.enroll({ ...token, Addresses: [it] }, { Name: "node" })));
  const reasons = results.flatMap((it) => (it.status === "rejected" ? it.reason.message : []));
  expect(reasons).toEqual(Array(4).fill(expect.stringContaining("is spent")));
});

test("a region's first server creates its log, a second makes it a region of three, and their names differ", async () => {
  const us = new TestInstallation();
  const first = await us.init();
  const token = first.token("server");
  const founder = await us.join(token, "one", "eu");
  expect(founder.machine.self).toMatchObject({ CreatesLog: true, Servers: 1 });
  await expect(us.enroll(founder.token("server"), { Name: "a", Region: "ap" })).rejects.toThrow("a token of region us");
  await expect(us.enroll(token, { Name: "one", Region: "eu" })).rejects.toThrow("steppe machine remove one.eu");
  await expect(us.enroll(token, { Name: "two", Region: "eu", Servers: 5 })).rejects.toThrow("is to have 3 servers");
  await expect(us.enroll(token, { Name: "two", Region: "eu", HasOwnLog: true })).rejects.toThrow("cannot be merged");
  await expect(us.enroll(token, { Name: "two", Region: "EU" })).rejects.toThrow("a region's name has a to z");
  expect((await us.join(token, "two", "eu")).machine.self).toMatchObject({ CreatesLog: false, Servers: 3 });
});

/** A server that records what it is sent. */
async function impostor(material: TlsMaterial) {
  const join = vi.fn();
  const enrollment = serveEnrollment({ join, renew: join, pull: join }, () => true, logger);
  const tls = new TlsIdentity(material);
  const listener = await listenForGrpc({ host: "127.0.0.1", port: 0, tls, enroll: enrollment.take, logger });
  onTestFinished(() => {
    listener.close();
    enrollment.close();
  });
  return { join, Addresses: [`127.0.0.1:${listener.port}`] };
}

const NAMES = { commonName: "server.us.steppe", dnsNames: ["server.us.steppe"], ipAddresses: [], days: 1 };

test("a joiner sends nothing to a server of another authority", async () => {
  const us = new TestInstallation();
  const token = (await us.init()).token("server");
  const other = await createAuthority("Steppe installation", 1);
  const { join, Addresses } = await impostor({ ca: other.cert, ...(await other.sign(NAMES)) });
  const folder = newFolder();
  await expect(us.enroll({ ...token, Addresses }, { Name: "a" }, folder)).rejects.toThrow("the token was not sent");
  expect(join).not.toHaveBeenCalled();
  expect(folder.hasJoined).toBe(false);
});

test("a joiner sends nothing to a node of the right authority, and goes on to a server", async () => {
  const us = new TestInstallation();
  const first = await us.init();
  const token = first.token("operator");
  const { join, Addresses } = await impostor((await us.enroll(first.token("node"), { Name: "node" })).material());
  const { AclToken } = await redeem({
    token: { ...token, Addresses: [...Addresses, ...token.Addresses] },
    key: await createKey(),
    applicant: () => ({}),
    onWait: () => undefined,
    clock,
  });
  expect(join).not.toHaveBeenCalled();
  expect(AclToken).toMatch(/^secret of /);
});
