import { X509Certificate } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { createCa, createCert } from "./tls.ts";

let folder: string;
let before: string;
beforeAll(() => {
  before = process.cwd();
  folder = mkdtempSync(join(tmpdir(), "steppe-tls-"));
  process.chdir(folder);
  vi.spyOn(process.stdout, "write").mockReturnValue(true);
});
afterAll(() => {
  vi.restoreAllMocks();
  process.chdir(before);
  rmSync(folder, { recursive: true });
});

const certificate = (name: string) => new X509Certificate(readFileSync(join(folder, name)));

describe("steppe tls", () => {
  it("a certificate is signed by the CA, names its role and region, and has an owner-only key", async () => {
    await createCa.run([]);
    await createCert.run(["-server", "-region", "EU", "-additional-dnsname", "api.example", "-days=30"]);
    const [ca, server] = [certificate("steppe-agent-ca.pem"), certificate("EU-server-steppe.pem")];

    expect(server.checkIssued(ca)).toBe(true);
    expect(server.verify(ca.publicKey)).toBe(true);
    expect(server.subjectAltName).toBe("DNS:server.eu.steppe, DNS:localhost, DNS:api.example, IP Address:127.0.0.1");
    expect(Math.round((server.validToDate.getTime() - Date.now()) / 86_400_000)).toBe(30);
    expect(statSync(join(folder, "EU-server-steppe-key.pem")).mode & 0o777).toBe(0o600);
  });

  it("an existing file is not overwritten", async () => {
    await expect(createCa.run([])).rejects.toThrow("steppe-agent-ca-key.pem already exists; move or delete it first");
  });

  it.each([
    [[], "exactly one of -server, -client, -worker, -nats and -cli is required"],
    [["-server", "-client"], "exactly one of"],
    [
      ["-client", "-ca", "none.pem"],
      'cannot read none.pem: there is no such file; create a CA with "steppe tls ca create", or set -ca and -key',
    ],
  ])("%j is rejected with advice", async (args, message) => {
    await expect(createCert.run(args)).rejects.toThrow(message);
  });
});
