// The web UI's files: which are served, with what security policy, and where other paths redirect.
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { createWorld } from "../testing/world.ts";

let folder: string;
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "steppe-page-"));
  await mkdir(join(folder, "assets"));
  await writeFile(join(folder, "index.html"), "<!doctype html>");
  await writeFile(join(folder, "terminal.html"), "<!doctype html>");
  await writeFile(join(folder, "assets/main-1a2b.js"), "start()");
  await writeFile(join(folder, "secret.txt"), "not of the page");
});
afterAll(() => rm(folder, { recursive: true }));

const ask = (url: string, more: object = {}) => createWorld({ page: { folder, ...more } }).app.inject(url);

test("the web UI is served with a security policy that allows only its own files", async () => {
  const reply = await ask("/ui/");
  expect([reply.statusCode, reply.headers["content-type"], reply.body]).toEqual([
    200,
    "text/html; charset=utf-8",
    "<!doctype html>",
  ]);
  const policy = String(reply.headers["content-security-policy"]);
  expect(policy).toContain("default-src 'none'; script-src 'self'; style-src 'self';");
  expect(policy).not.toContain("unsafe");
});

test("the terminal page allows inline styles, which its library needs", async () => {
  expect((await ask("/ui/terminal.html")).headers["content-security-policy"]).toContain(
    "script-src 'self'; style-src 'self' 'unsafe-inline'",
  );
});

test("the web UI gets the address of the cluster's controls, and may connect to it", async () => {
  const controls = "http://127.0.0.1:4000";
  expect((await ask("/ui/", { controls })).headers["content-security-policy"]).toContain(
    `connect-src 'self' ${controls};`,
  );
  expect((await ask("/ui/agent.json", { controls, label: "test" })).json()).toEqual({
    Region: "us",
    Version: "0.0.0",
    Controls: controls,
    Label: "test",
  });
});

test("content-hashed assets are served as immutable", async () => {
  const reply = await ask("/ui/assets/main-1a2b.js");
  expect(reply.headers["cache-control"]).toContain("immutable");
  expect(reply.headers["content-type"]).toBe("text/javascript; charset=utf-8");
});

test.each([
  ["/ui", "ui/"],
  ["/ui/jobs/web@default?region=eu", "../#/jobs/web%40default?region=eu"],
  ["/ui/clients", "./#/clients"],
  ["/ui/secret.txt", "./#/secret.txt"],
  ["/ui/%2e%2e%2fsecret", "./#/..%2Fsecret"],
  ["/ui/jobs/a%2Fversions", "../#/jobs/a%2Fversions"],
])("%s redirects to the web UI by a relative URL, which works behind a proxy", async (url, location) => {
  const reply = await ask(url);
  expect([reply.statusCode, reply.headers.location]).toEqual([307, location]);
});

test("a missing asset returns 404, and an unbuilt UI returns 404 with instructions", async () => {
  expect((await ask("/ui/assets/none.js")).statusCode).toBe(404);
  const missing = await createWorld({ page: { folder: join(folder, "none") } }).app.inject("/ui/");
  expect([missing.statusCode, missing.body]).toEqual([404, expect.stringContaining("npm run setup")]);
});

test("a disabled web UI returns 404", async () => {
  expect((await createWorld().app.inject("/ui/")).statusCode).toBe(404);
});
