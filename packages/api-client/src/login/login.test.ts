import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { eventually } from "@steppe/runtime/internal";
import { expect, onTestFinished, test, vi } from "vitest";
import { Client } from "../client.ts";
import { type Answer, type FakeAgent, fakeAgent, ok, refuse, silence } from "../testing/fake-agent.ts";
import type { HttpOptions } from "../transport/transport.ts";
import { connectionWith, loginFor } from "./connect.ts";
import { type Login, type LoginFiles, loginFiles, readLogin, saveServers, writeLogin } from "./saved-login.ts";

const [US, EU] = ["https://127.0.0.2:4646", "https://127.0.0.3:4646"];

function loggedIn(): { readonly HOME: string; readonly files: LoginFiles; readonly login: Login } {
  const HOME = mkdtempSync(join(tmpdir(), "steppe-login-"));
  onTestFinished(() => rmSync(HOME, { recursive: true }));
  const files = loginFiles({ HOME }) as LoginFiles;
  const servers = [
    { region: "us", address: US },
    { region: "eu", address: EU },
  ];
  const login = { file: files.login, region: "us", servers, ca: "-----BEGIN CERTIFICATE-----", token: "saved" };
  mkdirSync(files.folder, { recursive: true });
  writeLogin(login);
  return { HOME, files, login };
}

/** With a login whose servers are these, without TLS. */
function connectionTo(agents: readonly FakeAgent[], region?: string) {
  const { login } = loggedIn();
  const servers = agents.map(({ region, address }) => ({ region, address }));
  const connection = connectionWith({ ...login, servers }, { env: {}, region }, { failsFast: true });
  const get = (options?: HttpOptions) =>
    connection.transport({ ...options, method: "GET", url: "/v1/jobs", body: undefined, effect: "read" });
  return { login, get, findAddress: connection.findAddress };
}

function listing(...machines: [host: string, more?: object][]): Answer {
  const all = machines.map(([Http, more]) => ({ Role: "server", Region: "us", Addresses: { Http }, ...more }));
  return (response) => response.end(JSON.stringify(all));
}

test.each([
  [{}, {}, "saved"],
  [{}, { NOMAD_ADDR: "" }, "saved"],
  [{}, { NOMAD_TOKEN: "" }, ""],
  [{}, { NOMAD_ADDR: `${EU}/` }, "saved"],
  [{ address: [US, EU] }, {}, "saved"],
  [{}, { NOMAD_TOKEN: "other" }, "other"],
  [{ token: "" }, {}, ""],
  [{}, { NOMAD_ADDR: "https://127.0.0.4:4646" }, undefined],
  [{ address: US.replace("https", "http") }, {}, undefined],
  [{ address: `${US}/proxied` }, {}, undefined],
  [{ address: [US, "https://127.0.0.4:4646"] }, {}, undefined],
  [{}, { NOMAD_ALLOC_ID: "of a task" }, undefined],
  [{}, { HOME: undefined }, undefined],
])("with %j and %j, the token is %j", (options, env, token) => {
  expect(new Client({ ...options, env: { HOME: loggedIn().HOME, ...env } }).connection.token).toBe(token);
});

test("no variable changes how the login's servers are verified", () => {
  const env = { NOMAD_CACERT: "/missing", NOMAD_SKIP_VERIFY: "1", NOMAD_TLS_SERVER_NAME: "other" };
  const { login } = loggedIn();
  const [, options] = connectionWith(login, { env }).upgrade("/");
  expect(options).toMatchObject({ ca: Buffer.from(login.ca), rejectUnauthorized: true, servername: undefined });
});

test("a paused login is used only for its own addresses", () => {
  const { HOME, files, login } = loggedIn();
  writeFileSync(files.paused, "");
  expect(loginFor({ env: { HOME } })).toBeUndefined();
  expect(loginFor({ env: { HOME, NOMAD_ADDR: US } })).toEqual(login);
});

test.each<(text: string) => string>([
  (text) => text.slice(0, -4),
  () => "null",
  (text) => text.replace("https", "http"),
  (text) => text.replace('"us"', '"ap"'),
])("a damaged file is named, and is no obstacle to other agents (%#)", (damage) => {
  const { HOME, files } = loggedIn();
  writeFileSync(files.login, damage(readFileSync(files.login, "utf8")));
  expect(() => loginFor({ env: { HOME } })).toThrow(`${files.login}: it is damaged`);
  expect(loginFor({ env: { HOME }, address: "http://127.0.0.4:4646" })).toBeUndefined();
});

test("a login of a newer release is not taken for damaged", () => {
  const { HOME, files } = loggedIn();
  writeFileSync(files.login, '{"format": 2}');
  expect(() => loginFor({ env: { HOME } })).toThrow("a newer release");
});

test("a late save neither revives a login nor changes the next", () => {
  const { files, login } = loggedIn();
  writeLogin({ ...login, token: "next" });
  saveServers(login, [{ region: "us", address: EU }]);
  expect(readLogin(files.login)).toEqual({ ...login, token: "next" });
  rmSync(files.login);
  saveServers(login, [{ region: "us", address: EU }]);
  expect(readLogin(files.login)).toBeUndefined();
});

test("a request passes over servers that are gone, silent or waiting, also if the list is refused", async () => {
  const [gone, silent, waiting, good] = await Promise.all([
    fakeAgent("us", ok),
    fakeAgent("us", silence),
    fakeAgent("us", refuse(503, "waiting")),
    fakeAgent("us", refuse(403, "Permission denied"), ok),
  ]);
  await gone.close();
  const { get, findAddress } = connectionTo([gone, silent, waiting, good]);
  expect((await get()).status).toBe(200);
  expect(await findAddress()).toBe(good.address);
});

test("the search among silent servers ends with the call's signal or timeout, and the next call tries again", async () => {
  const agent = await fakeAgent("us", (response, request) => isBack && listing()(response, request));
  let isBack = false;
  const { get } = connectionTo([agent]);
  await expect(get({ timeoutMs: 100, signal: AbortSignal.timeout(1) })).rejects.toMatchObject({ name: "TimeoutError" });
  await expect(get()).rejects.toThrow(`none of ${agent.address} has answered in 0.1 s`);
  isBack = true;
  expect((await get()).status).toBe(200);
});

test("another region is asked only if the client names it", async () => {
  const [us, eu] = await Promise.all([fakeAgent("us", ok), fakeAgent("eu", listing())]);
  await us.close();
  await expect(connectionTo([us, eu]).get()).rejects.toThrow("no agent is available");
  expect(eu.requests).toEqual([]);
  expect(await connectionTo([us, eu], "eu").findAddress()).toBe(eu.address);
});

test("the listed servers replace the saved ones, but for those that were removed", async () => {
  const list = listing(["127.0.0.5:1", { RemoveTime: 1 }], ["127.0.0.6:1"], ["127.0.0.7:1", { Region: "eu" }]);
  const { login, findAddress } = connectionTo([await fakeAgent("us", list)]);
  expect(await findAddress()).toBe("https://127.0.0.6:1");
  expect(readLogin(login.file)?.servers).toEqual([
    { region: "us", address: "https://127.0.0.6:1" },
    { region: "eu", address: "https://127.0.0.7:1" },
  ]);
});

test("a client that lives on asks again after a minute", async () => {
  const agent = await fakeAgent("us", listing(), listing(["127.0.0.6:1"]));
  const { findAddress } = connectionTo([agent]);
  expect([await findAddress(), await findAddress()]).toEqual([agent.address, agent.address]);
  expect(agent.requests).toHaveLength(1);
  const later = vi.spyOn(performance, "now").mockReturnValue(performance.now() + 61_000);
  const found = findAddress();
  later.mockRestore();
  expect(await found).toBe(agent.address);
  await eventually(async () => expect(await findAddress()).toBe("https://127.0.0.6:1"));
});
