import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import { checkSavedHistory, readSavedHistory } from "../history/history-file.ts";
import { parseScenario } from "../scenario/parse.ts";
import type { ChaosResult } from "../schema/result.ts";
import { resultSaying, resultWith } from "./testing/results.ts";
import { beginReport, type ReportOptions, writeReport } from "./write-report.ts";

const TOKEN = "3f2b8c1e-7a4d-4e9b-8c55-0d1e2f3a4b5c";
const REPORT = [".steppe-report", "index.html", "junit.xml", "result.json", "scenario.hcl"];

let folder: string;
beforeEach(() => {
  const root = mkdtempSync(join(tmpdir(), "steppe-report-"));
  folder = join(root, "out");
  return () => rmSync(root, { recursive: true });
});

function put(root: string, files: Record<string, string | Buffer>): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), content);
  }
}

const logs = (files: Record<string, string | Buffer>): ReportOptions => ({ saveLogs: async (to) => put(to, files) });
/** The model and the leader are words of Steppe's own. */
const resultQuoting = (text: string): ChaosResult => {
  const { workloads = [], ...result } = resultSaying(text);
  const scenario = `name = ${JSON.stringify(text)}`;
  return { ...result, scenario, regions: [], workloads: workloads.map((it) => ({ ...it, model: "set" })) };
};
const entries = () => readdirSync(folder, { recursive: true, encoding: "utf8" }).sort();
const read = (path: string) => readFileSync(join(folder, path), "latin1");

test("a report links its logs, which keep their bytes", async () => {
  const written = await writeReport(resultWith(), folder, logs({ "eu/server-1.log": Buffer.from([0, 255, 10]) }));
  expect(written).toEqual(resultWith({ logs: [{ name: "eu/server-1", path: "logs/eu/server-1.log" }] }));
  expect(JSON.parse(read("result.json"))).toEqual(written);
  expect(read("index.html")).toContain('href="./logs/eu/server-1.log"');
  expect(read("logs/eu/server-1.log")).toBe("\0\xff\n");
});

test("only its owner can read a report, even in a world-readable directory", async () => {
  mkdirSync(folder, { mode: 0o755 });
  await writeReport(resultWith(), folder, logs({ "eu/client-1/task.stdout.0.log": "private" }));
  expect(entries().filter((it) => statSync(join(folder, it)).mode & 0o077)).toEqual([]);
});

test("the logs of clients are listed, without tokens", async () => {
  const clientLogs = new Map([["clients/orders/eu#1.stderr", `denied: ${TOKEN}`]]);
  const written = await writeReport(resultWith(), folder, { clientLogs, secrets: [TOKEN] });
  expect(written.logs).toEqual([{ name: "clients/orders/eu#1.stderr", path: "logs/clients/orders/eu_1.stderr.log" }]);
  expect(read("logs/clients/orders/eu_1.stderr.log")).toBe("denied: [redacted]");
});

test.each([
  ["eyJa.eyJb.old", "violated"],
  ["eyJa.eyJb.new", "passed"],
])("with its tokens redacted, a saved history that reads %s keeps the verdict %s", async (result, verdict) => {
  const calls = [{ op: "write", value: "eyJa.eyJb.old" }, { op: "write", value: "eyJa.eyJb.new" }, { op: "read" }];
  const operations = calls.map(
    (call, n) => ({ client: "c", key: "x", call, start: n, end: n, outcome: "ok", result }) as const,
  );
  const workloads = [{ name: "x", model: "register", operations }] as const;
  await writeReport(resultWith(), folder, { history: { workloads, faults: [] } });
  expect(read("history.jsonl")).not.toContain("eyJ");
  expect(checkSavedHistory(await readSavedHistory(join(folder, "history.jsonl"), undefined), {}).verdict).toBe(verdict);
});

test.each([
  ['old "pass\\', "violated"],
  ['new "pass\\', "passed"],
])("with known secrets redacted, a saved history that reads %s keeps the verdict %s", async (result, verdict) => {
  const secrets = ['old "pass\\', 'new "pass\\', "100000000000"];
  const calls = [{ op: "write", value: secrets[0] }, { op: "write", value: secrets[1] }, { op: "read" }];
  const operations = calls.map(
    (call, n) => ({ client: "c", key: "x", call, start: 1e11 + n, end: 1e11 + n, outcome: "ok", result }) as const,
  );
  const workloads = [{ name: "x", model: "register", operations }] as const;
  await writeReport(resultWith(), folder, { history: { workloads, faults: [] }, secrets });
  expect(read("history.jsonl")).not.toContain("pass");
  expect(checkSavedHistory(await readSavedHistory(join(folder, "history.jsonl"), undefined), {}).verdict).toBe(verdict);
});

test("a short secret is masked in every file, and one that is also a word of the formats breaks none", async () => {
  const text = "denied hunter2";
  const [append, ofRead] = [
    ["append", "x", text],
    ["read", "x"],
  ];
  const operations = [
    { call: { op: "transaction", steps: [append] }, start: 0, end: 1, result: [] },
    { call: { op: "transaction", steps: [ofRead] }, start: 2, end: 3, result: [[text, text]] },
  ].map((it) => ({ client: "c", key: "x", outcome: "ok", ...it }) as const);
  const workloads = [{ name: "x", model: "list-append", isolation: "strict-serializable", operations }] as const;
  const history = { workloads, faults: [] };
  const scenario = `seed = 7\nprobe "p" {\n  command = "echo hunter2 a$$\{b"\n}\n`;
  const words =
    "error violated workload lost up exit rw 2030 logs log seed probe command 7 client ok read append transaction list strict";
  const secrets = ["hunter2", `a$\{b`, ...words.split(" ")];
  const result = { ...resultQuoting(text), scenario };

  const written = await writeReport(result, folder, { ...logs({ "db.log": text }), history, secrets });

  const files = entries().filter((path) => statSync(join(folder, path)).isFile());
  expect(files.filter((it) => read(it).includes("hunter2"))).toEqual([]);
  const masked = resultQuoting("denied [redacted]");
  expect(written).toMatchObject({
    ...masked,
    scenario: read("scenario.hcl"),
    notes: expect.anything(),
    logs: [{ path: "logs/db.log" }],
  });
  expect(parseScenario(read("scenario.hcl"), "a.hcl")).toMatchObject({
    seed: 7,
    probes: [{ command: "echo [redacted] [redacted]" }],
  });
  const saved = await readSavedHistory(join(folder, "history.jsonl"), undefined);
  expect(checkSavedHistory(saved, {}).verdict).toBe("violated");
});

test("a second run deletes the first run's report as soon as it begins", async () => {
  await writeReport(resultWith(), folder, logs({ "eu/client-1/a/web.log": "old" }));
  await beginReport(folder, "second");
  expect(entries()).toEqual([".steppe-report", "scenario.hcl"]);
  await writeReport(resultWith(), folder);
  expect(entries()).toEqual(REPORT);
});

test("the user's files are kept, including an edited log and a file with a log's name", async () => {
  await writeReport(resultWith(), folder, logs({ "edited.log": "first" }));
  const own = { "notes.txt": "mine", "logs/a.log": "mine", "logs/edited.log": "mine" };
  put(folder, own);
  await writeReport(resultWith(), folder, logs({ "a.log": "second" }));
  expect(Object.keys(own).map(read)).toEqual(Object.values(own));
  expect(read("logs/a-2.log")).toBe("second");
});

test.each([...REPORT.slice(1), "logs"])("the user's own %s blocks a report, and nothing changes", async (name) => {
  await writeReport(resultWith(), folder);
  put(folder, { [name]: "mine" });
  const before = entries().map(read);
  await expect(beginReport(folder, "")).rejects.toThrow(`created or edited: ${name}. Move`);
  expect(entries().map(read)).toEqual(before);
});

test("a report path that is a file is rejected", async () => {
  writeFileSync(folder, "mine");
  await expect(beginReport(folder, "")).rejects.toThrow(`cannot write the report to ${folder}`);
});

test("nothing is removed or written through a link", async () => {
  await writeReport(resultWith(), folder, logs({ "eu/a.log": "first" }));
  renameSync(join(folder, "logs/eu"), join(folder, "../kept"));
  symlinkSync("../../kept", join(folder, "logs/eu"));
  const { notes } = await writeReport(resultWith(), folder, logs({ "eu/b.log": "second" }));
  expect(readdirSync(join(folder, "../kept"))).toEqual(["a.log"]);
  expect(notes).toEqual(["Not all logs could be saved: logs/eu is not a plain directory"]);
});

test("logs get portable and distinct file names", async () => {
  const names = ["a:b", "a?b", "a\nb", '"><img>#%', "-rf", "page.html", "x".repeat(255)];
  const written = await writeReport(resultWith(), folder, logs(Object.fromEntries(names.map((it) => [it, it]))));
  expect(written.logs.map(({ path }) => read(path))).toEqual(names.toSorted());
  for (const { path } of written.logs) expect(path).toMatch(/^logs\/\w[\w.-]*\.log$/);
});

test("when saving logs fails, the report notes the failure and keeps the logs that were saved", async () => {
  const saveLogs = async (to: string) => {
    put(to, { "a.log": "" });
    throw new Error("the engine is gone");
  };
  expect((await writeReport(resultWith(), folder, { saveLogs })).logs).toHaveLength(1);
  expect(read("index.html")).toContain("Not all logs could be saved: the engine is gone");
});

test.each([
  [TOKEN, [undefined, TOKEN]],
  [`DB_PASSWORD=${TOKEN} ./migrate`, []],
  [`PGPASSWORD="${TOKEN}"`, []],
  [`postgres://shop:${TOKEN}@db`, []],
  [`curl -H 'X-Nomad-Token: ${TOKEN}'`, []],
  [`NOMAD_TOKEN = "${TOKEN}"`, []],
  [`nomad status -token=${TOKEN}`, []],
  [`{"SecretID":"${TOKEN}"}`, []],
  [`Secret ID    = ${TOKEN}`, []],
  [`Authorization: Bearer ${TOKEN}`, []],
  [`eyJhbGciOiJSUzI1NiJ9.eyJzdWIiOiJhIn0.${TOKEN}`, []],
])("the token in %s is redacted from all files and file names", async (text, secrets) => {
  // A file cannot have a URL for its name, but a client's log can.
  const saved = logs({ [text.replace(/:\/\/.*/, "")]: text });
  await writeReport(resultQuoting(text), folder, { ...saved, clientLogs: new Map([[text, text]]), secrets });
  const files = entries().filter((path) => statSync(join(folder, path)).isFile());
  expect([...files, ...files.map(read)].join()).not.toContain(TOKEN);
  expect(read("index.html")).toContain("A secret was redacted from scenario.hcl.");
});

test("IDs and references to tokens are not redacted", async () => {
  const scenario = `allocation ${TOKEN} -idempotency-token=${TOKEN} "Authorization: Bearer $NOMAD_TOKEN" "PASSWORD=$A", "TOKEN=", "pg://a:$B@db"`;
  const { notes } = await writeReport(resultWith({ scenario }), folder, { secrets: [""] });
  expect([read("scenario.hcl"), notes]).toEqual([scenario, []]);
});
