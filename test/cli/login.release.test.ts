// An operator's own machine, against servers that have joined with tokens. The tests build on each other.
import { execFile } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { getCACertificates } from "node:tls";
import { eventually } from "@steppe/runtime/internal";
import { Client } from "steppe/client";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { TestMachine } from "../servers/joined-access.ts";
import { startAgentWith } from "../support/steppe.ts";
import { pathWithSteppe } from "./session.ts";

const root = mkdtempSync(join(tmpdir(), "steppe-login-"));
const HOME = join(root, "it's $HOME");
const FILE = join(HOME, ".config/steppe/login/login.json");
const servers: TestMachine[] = [];
let first: TestMachine;
let PATH: string;

beforeAll(async () => {
  PATH = `${await pathWithSteppe(root)}:${resolve(import.meta.dirname, "../../node_modules/.bin")}`;
  first = await TestMachine.start(root, "a", "127.0.0.211", undefined, { region: "us", servers: 3 });
  servers.push(first);
});

afterAll(async () => {
  await Promise.all(servers.map((it) => it.process.stop(0)));
  rmSync(root, { recursive: true, force: true });
});

/** The output, with the exit code unless it is 0. */
function sh(script: string, more: NodeJS.ProcessEnv = {}): Promise<string> {
  return new Promise((done) =>
    execFile("sh", ["-ec", `exec 2>&1; ${script}`], { env: { PATH, HOME, ...more } }, (error, output) =>
      done(error ? `${output}[exit ${error.code}]` : output),
    ),
  );
}

const saved = (): { token: string; servers: unknown[] } => JSON.parse(readFileSync(FILE, "utf8"));
const newToken = (at: TestMachine): string =>
  at.asRoot((it) => it.createToken({ role: "operator", region: "us" }, Date.now() * 1e6)).text;
const statusWith = async (token: string, at: TestMachine): Promise<number> =>
  (await at.http("GET /v1/acl/token/self", token)).status;

test("a token logs in once, and commands and the library then need no variable", async () => {
  expect(await sh(`steppe login ${first.token("node")}`)).toMatch(/`steppe join TOKEN`.*\[exit 1\]/s);
  expect(await sh(`steppe login ${first.token("operator")}`)).toContain("Logged in to region us");
  expect([FILE, dirname(FILE)].map((it) => statSync(it).mode & 0o777)).toEqual([0o600, 0o700]);
  expect(await sh("steppe acl token self")).toMatch(/Name += \S+@\S+\nType += management/);
  expect(await new Client({ env: { HOME } }).jobs.list()).toEqual([]);

  expect(await sh(`steppe login ${first.token("operator")}`)).toMatch(/used|spent/);
  expect(await sh("steppe var put a b=c > /dev/null; steppe var get -item b a")).toMatch(/^c\n?$/);
  expect(await sh("steppe login")).toContain("there is no default auth method");
  expect(await sh("steppe var list", { NOMAD_TOKEN: crypto.randomUUID() })).toContain("overrides the token");
});

test("env sets up Nomad's CLI and curl, which still trusts what it did", async () => {
  const ENV = 'eval "$(steppe env)"';
  expect(await sh(`${ENV}; nomad var get -item b a`, { NOMAD_TLS_SERVER_NAME: "old" })).toMatch(/^c\n?$/);
  expect(await sh(`${ENV}; curl -fsS -H "X-Nomad-Token: $NOMAD_TOKEN" "$NOMAD_ADDR/v1/jobs"`)).toMatch(/^\[\]/);
  const [other = ""] = getCACertificates("bundled");
  const CURL_CA_BUNDLE = join(root, "company.pem");
  writeFileSync(CURL_CA_BUNDLE, other);
  expect(await sh(`${ENV}; ${ENV}; cat "$CURL_CA_BUNDLE"`, { CURL_CA_BUNDLE })).toBe(
    `${other}\n${readFileSync(first.folder.caFile, "utf8").trim()}\n`,
  );
});

test("a local agent pauses the login, also beyond its own end", async () => {
  const agent = await startAgentWith({ XDG_CONFIG_HOME: join(HOME, ".config") }, "-dev");
  onTestFinished(() => agent.process.stop());
  await agent.process.stop();
  expect(await sh("steppe ui -show-url")).toContain("http://127.0.0.1:4646/");
  expect(await sh('eval "$(steppe env)"; steppe var get -item b a')).toMatch(/^c\n?$/);
  expect(await sh("steppe login -resume; steppe ui -show-url")).toContain("https://127.0.0.211:4646/ui/");

  // Even a start that fails: the pasted lines after it still run.
  expect(await sh('eval "$(steppe env)"; steppe cluster up -log-level none')).toMatch(/paused.*still leads.*exit 1/s);
  expect(await sh("steppe ui -show-url; steppe login -resume")).toContain("http://127.0.0.1:4646/");
  expect(await sh("steppe cluster up -log-level none", { HOME: root, SUDO_HOME: HOME })).toContain("paused");
  expect(await sh("steppe ui -show-url; steppe login -resume")).toContain("http://127.0.0.1:4646/");
});

test("a login made at the only server outlives that server", async () => {
  servers.push(
    ...(await Promise.all([
      TestMachine.start(root, "b", "127.0.0.212", first.token("server")),
      TestMachine.start(root, "c", "127.0.0.213", first.token("server")),
    ])),
  );
  const second = servers[1] as TestMachine;
  await eventually(async () => expect((await second.http("GET /v1/var/a", saved().token)).status).toBe(200));
  await sh("steppe var list");
  expect(saved().servers).toHaveLength(3);
  const client = new Client({ env: { HOME } });
  await client.jobs.list();
  const token = newToken(first);
  await eventually(() => expect(second.asRoot((it) => it.roster.tokens().length)).toBe(4));

  await first.process.kill();
  expect(await client.call("GET /v1/var/{id}", { id: "a" })).toMatchObject({ Items: { b: "c" } });
  expect(await sh('eval "$(steppe env)"; nomad var get -item b a')).toMatch(/^c\n?$/);

  const earlier = saved().token;
  await eventually(async () => expect(await sh("steppe var put d e=f")).not.toContain("[exit"));
  expect(await sh("steppe login -address 127.0.0.212", { STEPPE_JOIN_TOKEN: token })).toContain("This replaces");
  await eventually(async () => expect(await statusWith(earlier, second)).toBe(403));
});

test("a region that a command names is reached while the login's own hangs", async () => {
  const second = servers[1] as TestMachine;
  const { text } = second.asRoot((it) => it.createToken({ role: "server", region: "us" }, Date.now() * 1e6));
  const eu = await TestMachine.start(root, "e", "127.0.0.214", text, { region: "eu" });
  onTestFinished(() => eu.process.stop(0));
  await eventually(async () => expect(await sh("steppe var put -region eu g h=i")).not.toContain("[exit"));

  for (const { process } of servers.slice(1)) process.signal("SIGSTOP");
  try {
    expect(await sh("steppe var get -region eu -item h g")).toMatch(/^i\n?$/);
    expect(await sh('eval "$(steppe env -region eu)"; nomad var get -item h g')).toMatch(/^i\n?$/);
  } finally {
    for (const { process } of servers.slice(1)) process.signal("SIGCONT");
  }
  await eventually(async () => expect(await sh("steppe var put j k=l")).not.toContain("[exit"));
});

test("logout deletes the token, and says so if it cannot", async () => {
  const { token } = saved();
  expect(await statusWith(token, servers[1] as TestMachine)).toBe(200);
  expect(await sh('cp -a "$HOME/.config" "$HOME/copy"; steppe logout')).toBe("Logged out.\n");
  expect(existsSync(FILE)).toBe(false);
  await eventually(async () => expect(await statusWith(token, servers[1] as TestMachine)).toBe(403));
  expect(await sh("steppe env")).toContain("not logged in");
  mkdirSync(dirname(FILE));
  writeFileSync(FILE, "{");
  expect(await sh("steppe job status")).toContain(`${FILE}: it is damaged`);
  expect(await sh("steppe logout; steppe logout")).toMatch(/could not delete.*Logged out\.\nYou are not logged in/s);

  const copy = { XDG_CONFIG_HOME: join(HOME, "copy") };
  expect(await sh("steppe job status", copy)).toContain("If it was deleted, log in again");
  await Promise.all(servers.map((it) => it.process.stop(0)));
  expect(await sh("steppe job status", copy)).toMatch(/region us of your login.*127\.0\.0\.213/);
  expect(await sh("steppe logout", copy)).toMatch(/could not delete.*Logged out\.\n$/s);
});
