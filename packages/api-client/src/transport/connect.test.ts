import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { inspect } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { Client } from "../public.ts";
import { fakeAgent, ok, refuse } from "../testing/fake-agent.ts";
import { parseAddress } from "./address.ts";
import { requestOptions } from "./agent.ts";

const ENV = { NOMAD_REGION: "eu", NOMAD_NAMESPACE: "team", NOMAD_TOKEN: "secret" };

test("a call's settings precede the client's, and those the variables", async () => {
  const { address, requests } = await fakeAgent("eu", ok);
  const env = { ...ENV, NOMAD_ADDR: `${address.replace("http://", "")}/proxied/` };
  const client = new Client({ env, address, region: "us", namespace: "", token: "mine" });
  await new Client({ env }).jobs.list();
  await client.jobs.list({ region: undefined, token: undefined });
  await client.jobs.list({ region: "ap", token: "" });
  await client.with({ namespace: "other" }).jobs.list();
  expect(requests.map(({ url, headers }) => [url, headers["x-nomad-token"]])).toEqual([
    ["/proxied/v1/jobs?region=eu&namespace=team", "secret"],
    ["/v1/jobs?region=us", "mine"],
    ["/v1/jobs?region=ap", undefined],
    ["/v1/jobs?region=us&namespace=other", "mine"],
  ]);
});

test("a deploy has the client's region and namespace, and adds its headers to the client's", async () => {
  const { address, requests } = await fakeAgent("eu", refuse(400, "invalid"));
  const client = new Client({ env: ENV, address, headers: { a: "1" } });
  await expect(client.deploy({ ID: "a", Region: "us", Namespace: "own" }, { headers: { b: "2" } })).rejects.toThrow();
  expect(requests).toMatchObject([{ url: "/v1/jobs?region=eu&namespace=team", headers: { a: "1", b: "2" } }]);
});

test("a token that cannot be a header fails at once, and not as a write of unknown outcome", async () => {
  const { address } = await fakeAgent("eu", ok);
  const client = new Client({ env: {}, address, retryForMs: Number.POSITIVE_INFINITY });
  await client.jobs.dispatch("a");
  await expect(client.jobs.dispatch("a", {}, { token: "secret\n" })).rejects.toThrow(TypeError);
  await expect(client.allocations.restart("a", {}, { token: "secret\n" })).rejects.toThrow("X-Nomad-Token");
});

test("a client that is logged does not show its token", () => {
  const client = new Client({ env: { ...ENV, NOMAD_HTTP_AUTH: "me:secret" } });
  expect(inspect([client, client.with({ region: "us" })], { depth: 9 })).not.toContain("secret");
});

test.each([{ address: [] }, { address: "ftp://a" }, { address: "" }, { retryForMs: Number.NaN }, { maxStreams: 0 }])(
  "%j is refused",
  (options) => expect(() => new Client({ env: {}, ...options })).toThrow(TypeError),
);

test("TLS options precede the variables, and are PEM or a path", () => {
  const env = {
    NOMAD_CACERT: "ca",
    NOMAD_CLIENT_CERT: "cert",
    NOMAD_CLIENT_KEY: "key",
    NOMAD_TLS_SERVER_NAME: "name",
    NOMAD_SKIP_VERIFY: "true",
  };
  const tls = { ca: "-----BEGIN", cert: Buffer.from("bytes"), key: "other", serverName: "", skipVerify: false };
  const options = (given: object) => {
    const all = requestOptions(new URL("https://[::1]"), given, env, (path) => Buffer.from(`file ${path}`));
    return [all.host, all.port, all.ca, all.cert, all.key, all.servername, all.rejectUnauthorized].join();
  };
  expect(options({})).toBe("::1,443,file ca,file cert,file key,name,false");
  expect(options(tls)).toBe("::1,443,-----BEGIN,bytes,file other,,true");
});

test("a directory of CA certificates may have subdirectories and links", () => {
  const folder = mkdtempSync(`${tmpdir()}/steppe-ca-`);
  onTestFinished(() => rmSync(folder, { recursive: true }));
  mkdirSync(`${folder}/old`);
  writeFileSync(`${folder}/old/a.pem`, "a");
  symlinkSync("old/a.pem", `${folder}/link.pem`);
  symlinkSync("absent", `${folder}/broken.pem`);
  expect(String(requestOptions(new URL("https://a"), {}, { NOMAD_CAPATH: folder }).ca)).toBe("a,a");
});

test.each<[string, object, string | undefined]>([
  ["me:p%40ss:wörd@", { httpAuth: "other:x" }, "me:p@ss:wörd"],
  ["me:100%@", {}, "me:100%"],
  ["", { httpAuth: "me:%41:ö", env: { NOMAD_HTTP_AUTH: "other:x" } }, "me:%41:ö"],
  ["", { env: { NOMAD_HTTP_AUTH: "me" } }, "me:"],
  ["", { httpAuth: "", env: { NOMAD_HTTP_AUTH: "me:x" } }, undefined],
])("Basic authentication with %j in the address and %j", async (login, options, sent) => {
  const { address, requests } = await fakeAgent("", ok);
  await new Client({ env: {}, address: address.replace("//", `//${login}`), ...options }).jobs.list();
  expect(requests[0]?.headers.authorization).toBe(sent && `Basic ${Buffer.from(sent).toString("base64")}`);
});

test("a socket's path is plain text", () => {
  const socketPath = "/a b/é/%41#?:@\\/api.sock";
  expect(requestOptions(parseAddress(`unix://${socketPath}`) as URL, {}, {})).toMatchObject({ socketPath });
});

test.each([
  ["http://me:hunter2@ADDRESS", "http://ADDRESS"],
  ["me:hunter2@ADDRESS/proxied", "ADDRESS/proxied"],
  ["http://hunter2@ADDRESS", "http://ADDRESS"],
  ["http://me:a@ hunter2@ADDRESS", "http://ADDRESS"],
  ["http://me:a/#hunter2@ADDRESS", "http://ADDRESS"],
  ["ftp://me:hunter2@ADDRESS", "ftp://ADDRESS"],
  ["unix:///missing/user@1000/api.sock", "unix:///missing/user@1000/api.sock"],
])("an error names %s as %s", async (given, shown) => {
  const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const filled = (text: string) => text.replace("ADDRESS", `127.0.0.1:${(server.address() as AddressInfo).port}`);
  const list = async () => await new Client({ env: { NOMAD_ADDR: filled(given) }, retryForMs: 0 }).jobs.list();
  const error = inspect(await list().catch((it) => it));
  expect(error).toContain(filled(shown));
  expect(error).not.toContain("hunter2");
});
