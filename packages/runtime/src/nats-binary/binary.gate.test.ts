// Downloads come from a server on loopback, apt is a script, and only `mirror.test` resolves.
import { execFile, execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { promisify } from "node:util";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { findNatsServer, natsClusterWarning, provideNatsServer } from "./binary.ts";
import { CHECKSUMS } from "./checksums.ts";
import { releaseName } from "./release.ts";

vi.mock("node:dns/promises", () => ({
  lookup: (host: string) => (host === "mirror.test" ? Promise.resolve({}) : Promise.reject(new Error("EAI_AGAIN"))),
}));

// Hides the nats-server of this checkout and of this machine.
vi.mock("node:fs", async (original) => {
  const fs = await original<typeof import("node:fs")>();
  return {
    ...fs,
    existsSync: (path: string) => (path.startsWith(folder) || !path.endsWith("/nats-server")) && fs.existsSync(path),
  };
});

type Reply = (response: ServerResponse) => void;

const ARCHIVE = `${releaseName()}.tar.gz`;
const CACHED = "steppe/nats/2.15.1/nats-server";
/** The tests pin the archives that they make. */
const pinned = CHECKSUMS as Map<string, string>;
const REAL = new Map(CHECKSUMS);

let folder: string;
let server: Server;
let replies: Map<string, Reply>;
let archive: Buffer;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), "steppe-nats-"));
  publish("echo nats-server: v2.15.1");
  server = createServer(({ url = "" }, response) => {
    const reply = replies.get(url.replace(/^\/v[\d.]+\//, ""));
    if (reply === undefined) response.writeHead(404).end();
    else reply(response);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  script("bin/apt-get", "echo 'E: no network' >&2; exit 100");
  vi.stubEnv("STEPPE_NATS_RELEASES", `http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  vi.stubEnv("XDG_CACHE_HOME", folder);
  vi.stubEnv("PATH", `${folder}/bin:${process.env.PATH}`);
  vi.stubEnv("NATS_SERVER", undefined);
  for (const name of Object.keys(process.env)) if (/_proxy$/i.test(name)) vi.stubEnv(name, undefined);
});

afterEach(() => {
  vi.unstubAllEnvs();
  for (const [name, sum] of REAL) pinned.set(name, sum);
  server.close().closeAllConnections();
  rmSync(folder, { recursive: true });
});

function script(name: string, code: string): string {
  const path = join(folder, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `#!/bin/sh\n${code}\n`, { mode: 0o755 });
  return path;
}

function publish(code: string): void {
  script(`${releaseName()}/nats-server`, code);
  archive = execFileSync("tar", ["-czf", "-", releaseName()], { cwd: folder });
  pinned.set(releaseName(), createHash("sha256").update(archive).digest("hex"));
  replies = new Map<string, Reply>([[ARCHIVE, (response) => response.end(archive)]]);
}

function forge(): void {
  const sums = `${pinned.get(releaseName())}  ${ARCHIVE}\n`;
  replies.set("SHA256SUMS", (response) => response.end(sums));
  pinned.set(releaseName(), REAL.get(releaseName()) ?? "");
}

function stubApt(mirror: string, version: string, config = ""): void {
  script("package/usr/sbin/nats-server", `echo nats-server: v${version}`);
  script("bin/apt-get", `[ $1 = indextargets ] && echo ${mirror} || tar -cf nats.deb -C ${folder}/package usr`);
  script("bin/apt-config", `echo ${config}`);
  script("bin/dpkg-deb", 'tar -xf "$2" -C "$3"');
}

const cached = () => readdirSync(join(folder, "steppe/nats"), { recursive: true });

test("a release is downloaded through a redirect, with progress, and replaces a broken copy", async () => {
  script(CACHED, "exit 1");
  replies.set(ARCHIVE, (response) => response.writeHead(302, { location: "/storage" }).end());
  replies.set("/storage", (response) => response.end(archive));
  const lines: string[] = [];

  const found = await provideNatsServer({ onProgress: (line) => lines.push(line) });

  expect(found).toEqual({ path: join(folder, CACHED), version: "2.15.1" });
  expect(String(execFileSync(join(folder, CACHED)))).toContain("v2.15.1");
  expect(lines.join("\n")).toMatch(/^Skipping .*Downloading nats-server from http.*Saved nats-server 2\.15\.1/s);
});

test("the tested version has a checksum for each supported platform", () => {
  const names = ["linux", "darwin"].flatMap((os) => ["x64", "arm64"].map((arch) => releaseName(os, arch)));
  expect(names.filter((name) => !REAL.has(name))).toEqual([]);
});

test("two downloads at once both succeed", async () => {
  const found = await Promise.all([provideNatsServer({}), provideNatsServer({})]);

  expect(found.map(({ path }) => path)).toEqual([join(folder, CACHED), join(folder, CACHED)]);
  expect(cached()).toEqual(["2.15.1", "2.15.1/nats-server"]);
});

test.each<[string, () => void, string]>([
  ["a wrong checksum", () => replies.set(ARCHIVE, (it) => it.end("other")), "but Steppe expects"],
  ["a truncated archive", () => replies.set(ARCHIVE, (it) => it.write("x", () => it.destroy())), `${ARCHIVE}: `],
  ["no archive", () => replies.delete(ARCHIVE), `${ARCHIVE}: HTTP 404`],
  ["no checksum for this platform", () => pinned.delete(releaseName()), `has no checksum for ${ARCHIVE}`],
  ["an archive that only its host vouches for", forge, "but Steppe expects"],
  ["endless redirects", () => replies.set(ARCHIVE, (it) => it.writeHead(302, { location: ARCHIVE }).end()), "redirect"],
  ["a program that does not run", () => publish("echo wrong format >&2; exit 1"), "wrong format"],
  ["no server", () => server.close(), "ECONNREFUSED"],
])("a download with %s fails with the reason, and caches nothing", async (_name, prepare, reason) => {
  prepare();

  const found = await provideNatsServer({ stallMs: 600_000 });

  expect(found).toEqual({ reason: expect.stringMatching(`${reason}.*; E: no network`) });
  expect(cached()).toEqual([]);
});

test.each<[string, Reply]>([
  ["before its response", () => undefined],
  ["during its response", (response) => response.write("x")],
])("a download times out if the server stalls %s", async (_name, reply) => {
  replies.set(ARCHIVE, reply);

  expect(await provideNatsServer({ stallMs: 200 })).toEqual({ reason: expect.stringContaining("no data for 0.2 s") });
  expect(cached()).toEqual([]);
});

test("an aborted download throws and leaves nothing", async () => {
  const user = new AbortController();
  replies.set(ARCHIVE, () => user.abort(new Error("interrupted")));

  await expect(provideNatsServer({ signal: user.signal, stallMs: 600_000 })).rejects.toThrow("interrupted");
  expect(cached()).toEqual([]);
});

test.each([
  ["is used when its mirror resolves", "http://mirror.test/", "", { version: "2.9.10" }],
  ["is used with a local mirror", "file:/srv/debian/", "", { version: "2.9.10" }],
  ["is used behind a proxy", "http://other.test/", "Acquire::http::Proxy", { version: "2.9.10" }],
  ["is not waited for offline", "http://other.test/", "", { reason: expect.stringContaining("any apt mirror") }],
])("without a release, apt %s", async (_name, mirror, config, expected) => {
  replies.clear();
  stubApt(mirror, "2.9.10", config);

  expect(await provideNatsServer({})).toMatchObject(expected);
});

test("the tested version is used wherever it is, and nothing is downloaded", async () => {
  script("bin/nats-server", "echo nats-server: v2.16.0");
  const path = script(CACHED, "echo nats-server: v2.15.1");
  const lines: string[] = [];

  expect(await provideNatsServer({ onProgress: (line) => lines.push(line) })).toEqual({ path, version: "2.15.1" });
  expect([findNatsServer(), lines]).toEqual([path, []]);
});

test.each([
  ["on the PATH", "bin/nats-server"],
  ["that an earlier release cached", "steppe/nats/bin/nats-server"],
])("the tested version is downloaded, although there is another %s", async (_name, other) => {
  script(other, "echo nats-server: v2.9.10");

  expect(await provideNatsServer()).toEqual({ path: join(folder, CACHED), version: "2.15.1" });
});

test("the distribution's version is kept, and used only while the release cannot be downloaded", async () => {
  const published = new Map(replies);
  replies.clear();
  stubApt("file:/srv/debian/", "2.9.10");
  const ofApt = { path: join(folder, "steppe/nats/2.9.10/nats-server"), version: "2.9.10" };
  expect(await provideNatsServer()).toEqual(ofApt);
  script("bin/apt-get", "exit 100");
  expect(await provideNatsServer()).toEqual(ofApt);

  replies = published;
  expect(await provideNatsServer()).toEqual({ path: join(folder, CACHED), version: "2.15.1" });
});

test("without the tested version, the PATH comes first, and a program that does not run is skipped", async () => {
  replies.clear();
  script("steppe/nats/2.12.0/nats-server", "echo nats-server: v2.12.0");
  script("bin/nats-server", "exit 1");
  const path = script("more/nats-server", "echo nats-server: v2.11.0-RC.1");
  vi.stubEnv("PATH", `${folder}/bin:${folder}/more`);

  expect(await provideNatsServer()).toEqual({ path, version: "2.11.0" });
});

test("a NATS cluster skips an installed nats-server that is too old", async () => {
  replies.clear();
  const old = script("old/nats-server", "echo nats-server: v2.9.10");
  const current = script("current/nats-server", "echo nats-server: v2.12.0");
  vi.stubEnv("PATH", `${dirname(old)}:${dirname(current)}`);
  expect((await provideNatsServer()).path).toBe(old);
  expect((await provideNatsServer({ clustered: true })).path).toBe(current);
});

test("the download goes through HTTPS_PROXY, unless NO_PROXY names the host", async () => {
  const asked: (string | undefined)[] = [];
  const proxy = createServer().on("connect", ({ url }, socket) => {
    asked.push(url);
    socket.end("HTTP/1.1 502 Bad Gateway\r\n\r\n");
  });
  onTestFinished(() => void proxy.close());
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const mirror = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  vi.stubEnv("STEPPE_NATS_RELEASES", `https://${mirror}`);
  vi.stubEnv("HTTPS_PROXY", `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);

  expect(await provideNatsServer()).toEqual({ reason: expect.stringContaining("502") });
  vi.stubEnv("NO_PROXY", "127.0.0.1");
  await provideNatsServer();
  expect(asked).toEqual([mirror]);
});

test("the checkout's own copy comes before the cache", () => {
  script(CACHED, "echo nats-server: v2.15.1");
  const own = script("checkout/node_modules/.bin/nats-server", "echo nats-server: v2.15.1");
  const cwd = join(folder, "checkout/packages/runtime/src/nats-binary");
  cpSync(dirname(import.meta.dirname), dirname(cwd), { recursive: true });
  symlinkSync(join(import.meta.dirname, "../../.."), join(folder, "checkout/node_modules/@steppe"));
  const find = 'process.stdout.write((await import("./binary.ts")).findNatsServer())';
  vi.stubEnv("PATH", "");

  expect(String(execFileSync(process.execPath, ["-e", find], { cwd }))).toBe(realpathSync(own));
});

test.each([
  ["takes the tested version from Debian", "2.15.1", false, "2.15.1"],
  ["prefers the tested release to another version of Debian", "2.16.0", true, "2.15.1"],
  ["falls back to that other version", "2.16.0", false, "2.16.0"],
])("setup %s", async (_name, ofDebian, hasRelease, expected) => {
  if (!hasRelease) replies.clear();
  stubApt("file:/srv/debian/", ofDebian);
  const target = join(folder, "own");
  const checksums = JSON.stringify(join(import.meta.dirname, "checksums.ts"));
  const pin = `(await import(${checksums})).CHECKSUMS.set("${releaseName()}", "${pinned.get(releaseName())}")`;
  writeFileSync(join(folder, "pin.mjs"), pin);

  await promisify(execFile)(process.execPath, [
    `--import=${folder}/pin.mjs`,
    join(import.meta.dirname, "../../../../scripts/lib/setup-nats.ts"),
    target,
  ]);

  expect(String(execFileSync(target))).toContain(expected);
});

test("NATS_SERVER chooses a program or none, and a wrong value is an error", async () => {
  const path = script("chosen", "echo nats-server: v2.12.0");
  vi.stubEnv("NATS_SERVER", relative(".", path));
  expect(await provideNatsServer()).toEqual({ path, version: "2.12.0" });

  vi.stubEnv("NATS_SERVER", "");
  expect(findNatsServer()).toBeUndefined();
  expect(await provideNatsServer()).toEqual({ reason: expect.stringContaining("NATS_SERVER is empty") });

  vi.stubEnv("NATS_SERVER", join(folder, "missing"));
  await expect(provideNatsServer()).rejects.toThrow(/NATS_SERVER=.*missing cannot be used/);
});

test("only versions before 2.10.23 get a warning", () => {
  const versions = ["2.9.25", "2.10.9", "2.10.23", "2.11.0"];

  expect(versions.filter((version) => natsClusterWarning({ path: "nats", version }))).toEqual(["2.9.25", "2.10.9"]);
});

test("archives have Go's names of platforms", () => {
  expect(releaseName("linux", "x64")).toMatch(/^nats-server-v[\d.]+-linux-amd64$/);
  expect(releaseName("darwin", "arm64")).toMatch(/-darwin-arm64$/);
});
