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

test("the page, is served with a policy that allows its own files alone", async () => {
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

test("the terminal's library writes styles, so its page alone allows them", async () => {
  expect((await ask("/ui/terminal.html")).headers["content-security-policy"]).toContain(
    "script-src 'self'; style-src 'self' 'unsafe-inline'",
  );
});

test("the controls of a cluster, may be asked by the page, which learns their address", async () => {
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

test("what the build named by its content, is kept by browsers", async () => {
  const reply = await ask("/ui/assets/main-1a2b.js");
  expect(reply.headers["cache-control"]).toContain("immutable");
  expect(reply.headers["content-type"]).toBe("text/javascript; charset=utf-8");
});

test.each([
  ["/ui", "ui/"],
  ["/ui/jobs/web@default?region=eu", "../#/jobs/web%40default?region=eu"],
  ["/ui/clients", "./#/clients"],
  ["/ui/secret.txt", "./#/secret.txt"],
  ["/ui/%2e%2e%2fsecret", "../#/../secret"],
])("%s, leads to the page, from wherever a proxy put it", async (url, location) => {
  const reply = await ask(url);
  expect([reply.statusCode, reply.headers.location]).toEqual([307, location]);
});

test("an asset that is not there: 404; nothing built: 404 with what to do", async () => {
  expect((await ask("/ui/assets/none.js")).statusCode).toBe(404);
  const missing = await createWorld({ page: { folder: join(folder, "none") } }).app.inject("/ui/");
  expect([missing.statusCode, missing.body]).toEqual([404, expect.stringContaining("npm run setup")]);
});

test("switched off, there is no page", async () => {
  expect((await createWorld().app.inject("/ui/")).statusCode).toBe(404);
});
