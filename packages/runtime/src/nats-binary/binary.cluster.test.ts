// Downloads come from a server on loopback, apt is a script, and only `mirror.test` resolves.
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { downloadNatsServer, findNatsServer, natsClusterWarning, provideNatsServer } from "./binary.ts";
import { releaseName } from "./release.ts";

vi.mock("node:dns/promises", () => ({
  lookup: (host: string) => (host === "mirror.test" ? Promise.resolve({}) : Promise.reject(new Error("EAI_AGAIN"))),
}));

type Reply = (response: ServerResponse) => void;

const ARCHIVE = `${releaseName()}.tar.gz`;
const CACHED = "steppe/nats/bin/nats-server";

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
});

afterEach(() => {
  vi.unstubAllEnvs();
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
  const sums = `${"0".repeat(64)}  ${ARCHIVE}.sbom\n${createHash("sha256").update(archive).digest("hex")}  ${ARCHIVE}\n`;
  replies = new Map<string, Reply>([
    ["SHA256SUMS", (response) => response.end(sums)],
    [ARCHIVE, (response) => response.end(archive)],
  ]);
}

const cached = () => readdirSync(dirname(join(folder, CACHED)));

test("a release is downloaded through a redirect, with progress, and replaces a broken copy", async () => {
  script(CACHED, "exit 1");
  replies.set(ARCHIVE, (response) => response.writeHead(302, { location: "/storage" }).end());
  replies.set("/storage", (response) => response.end(archive));
  const lines: string[] = [];

  const found = await downloadNatsServer({ onProgress: (line) => lines.push(line) });

  expect(found).toEqual({ path: join(folder, CACHED), version: "2.15.1" });
  expect(String(execFileSync(join(folder, CACHED)))).toContain("v2.15.1");
  expect(lines.join("\n")).toMatch(/^Downloading nats-server from http.*Saved nats-server 2\.15\.1/s);
});

test("two downloads at once both succeed", async () => {
  const found = await Promise.all([downloadNatsServer({}), downloadNatsServer({})]);

  expect(found.map(({ path }) => path)).toEqual([join(folder, CACHED), join(folder, CACHED)]);
  expect(cached()).toEqual(["nats-server"]);
});

test.each<[string, () => void, string]>([
  ["a wrong checksum", () => replies.set(ARCHIVE, (it) => it.end("other")), "but SHA256SUMS says"],
  ["a truncated archive", () => replies.set(ARCHIVE, (it) => it.write("x", () => it.destroy())), `${ARCHIVE}: `],
  ["no archive", () => replies.delete(ARCHIVE), `${ARCHIVE}: HTTP 404`],
  ["no checksums", () => replies.delete("SHA256SUMS"), "SHA256SUMS: HTTP 404"],
  ["a login page", () => replies.set("SHA256SUMS", (it) => it.end("<html>")), `does not list ${ARCHIVE}`],
  ["endless redirects", () => replies.set(ARCHIVE, (it) => it.writeHead(302, { location: ARCHIVE }).end()), "redirect"],
  ["a program that does not run", () => publish("echo wrong format >&2; exit 1"), "wrong format"],
  ["no server", () => server.close(), "ECONNREFUSED"],
])("%s: nothing is kept, and the reason is given", async (_name, prepare, reason) => {
  prepare();

  const found = await downloadNatsServer({ stallMs: 600_000 });

  expect(found).toEqual({ reason: expect.stringMatching(`${reason}.*; E: no network`) });
  expect(cached()).toEqual([]);
});

test.each<[string, Reply]>([
  ["before its answer", () => undefined],
  ["within its answer", (response) => response.write("x")],
])("a server that stalls %s is given up", async (_name, reply) => {
  replies.set(ARCHIVE, reply);

  expect(await downloadNatsServer({ stallMs: 200 })).toEqual({ reason: expect.stringContaining("no data for 0.2 s") });
  expect(cached()).toEqual([]);
});

test("an aborted download throws and leaves nothing", async () => {
  const user = new AbortController();
  replies.set(ARCHIVE, () => user.abort(new Error("interrupted")));

  await expect(downloadNatsServer({ signal: user.signal, stallMs: 600_000 })).rejects.toThrow("interrupted");
  expect(cached()).toEqual([]);
});

test.each([
  ["is used when its mirror resolves", "http://mirror.test/", "", { version: "2.9.10" }],
  ["is used with a local mirror", "file:/srv/debian/", "", { version: "2.9.10" }],
  ["is used behind a proxy", "http://other.test/", "Acquire::http::Proxy", { version: "2.9.10" }],
  ["is not waited for offline", "http://other.test/", "", { reason: expect.stringContaining("any apt mirror") }],
])("without a release, apt %s", async (_name, mirror, config, expected) => {
  replies.clear();
  vi.stubEnv("http_proxy", "").stubEnv("https_proxy", "");
  script("package/usr/sbin/nats-server", "echo nats-server: v2.9.10");
  script("bin/apt-get", `[ $1 = indextargets ] && echo ${mirror} || tar -cf nats.deb -C ${folder}/package usr`);
  script("bin/apt-config", `echo ${config}`);
  script("bin/dpkg-deb", 'tar -xf "$2" -C "$3"');

  expect(await downloadNatsServer({})).toMatchObject(expected);
});

test("the PATH comes before the cache, and a program that does not run is skipped", async () => {
  script(CACHED, "echo nats-server: v2.15.1");
  script("bin/nats-server", "exit 1");
  const path = script("more/nats-server", "echo nats-server: v2.11.0-RC.1");
  vi.stubEnv("PATH", `${folder}/bin:${folder}/more`);

  expect(await provideNatsServer()).toEqual({ path, version: "2.11.0" });
});

test("for a cluster, an installed one that is too old is passed over", async () => {
  const old = script("old/nats-server", "echo nats-server: v2.9.10");
  const current = script("current/nats-server", "echo nats-server: v2.15.1");
  vi.stubEnv("PATH", `${dirname(old)}:${dirname(current)}`);
  expect((await provideNatsServer()).path).toBe(old);
  expect((await provideNatsServer({ clustered: true })).path).toBe(current);
});

test("the checkout's own copy comes before the cache", () => {
  script(CACHED, "echo nats-server: v2.15.1");
  const own = script("checkout/node_modules/.bin/nats-server", "");
  const cwd = join(folder, "checkout/packages/runtime/src/nats-binary");
  cpSync(dirname(import.meta.dirname), dirname(cwd), { recursive: true });
  const find = 'process.stdout.write((await import("./binary.ts")).findNatsServer())';
  vi.stubEnv("PATH", "");

  expect(String(execFileSync(process.execPath, ["-e", find], { cwd }))).toBe(own);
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
