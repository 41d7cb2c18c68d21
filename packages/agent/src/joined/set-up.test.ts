import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MachineFolder } from "@steppe/machines";
import { beforeEach, expect, test } from "vitest";
import { loadConfig } from "../config/index.ts";
import { initMachine, type SetUpOptions } from "./set-up.ts";

let options: SetUpOptions & { readonly dataDir: string };

beforeEach(() => {
  const folder = mkdtempSync(join(tmpdir(), "steppe-set-up-"));
  options = { configDir: folder, dataDir: join(folder, "data"), name: "one", region: "us", advertise: "192.0.2.1" };
  return () => rmSync(folder, { recursive: true });
});

const writeOwn = (hcl: string) => writeFileSync(join(options.configDir, "own.hcl"), hcl);
const load = async () => (await loadConfig([options.configDir])).config;

test("a machine that is set up is secured, and listens on the network", async () => {
  await initMachine(options);
  expect(await load()).toMatchObject({
    bindAddr: "0.0.0.0",
    tls: { http: true, rpc: true, verifyServerHostname: true },
    acl: { enabled: true, authoritativeRegion: "us" },
  });
});

test("the operator's own tls, acl and ports blocks keep their meaning", async () => {
  writeOwn('tls { tls_min_version = "tls13" }\nacl { replication_token = "mine" }\nports { rpc = 5647 }');
  const { self } = await initMachine(options);
  expect(self.Addresses?.Grpc).toBe("192.0.2.1:5647");
  expect(await load()).toMatchObject({ tls: { rpc: true, minVersion: "TLSv1.3" }, acl: { replicationToken: "mine" } });
});

test.each([
  ['tls { cert_file = "/own.pem" }', "tls.cert_file is for an agent that is set up by hand"],
  ['nats { servers = ["nats://a"] }', "nats is for an agent that is set up by hand"],
  ['region = "eu"', /own\.hcl:1.*region (contradicts this command|does not match how this machine has joined)/],
])("%s is refused, before the set-up and after it", async (hcl, message) => {
  writeOwn(hcl);
  await expect(initMachine(options)).rejects.toThrow(message);
  writeOwn("");
  await initMachine(options);
  writeOwn(hcl);
  await expect(load()).rejects.toThrow(message);
});

test("the data of an agent that was set up by hand is left alone", async () => {
  mkdirSync(join(options.dataDir, "server/snapshots"), { recursive: true });
  await expect(initMachine(options)).rejects.toThrow("set up by hand");
});

test("the repeat of an interrupted -force keeps the machine's name and region", async () => {
  await initMachine(options);
  new MachineFolder(options.dataDir).clear();
  const { self } = await initMachine({ configDir: options.configDir, force: true });
  expect(self).toMatchObject({ Name: "one", Region: "us" });
});

test("without its data, a machine begins no installation just because its file is left", async () => {
  await initMachine(options);
  rmSync(options.dataDir, { recursive: true });
  await expect(initMachine({ configDir: options.configDir, advertise: "192.0.2.1" })).rejects.toThrow(
    "-region is required",
  );
});

test("a lost roster is named, and only -force replaces the installation", async () => {
  await initMachine(options);
  rmSync(new MachineFolder(options.dataDir).rosterFile);
  await expect(load()).rejects.toThrow("roster.db is missing");
  await expect(initMachine(options)).rejects.toThrow("roster.db is missing");
  await initMachine({ ...options, force: true });
  await load();
});
