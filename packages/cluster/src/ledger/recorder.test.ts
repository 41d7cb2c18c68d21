import { appendFileSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, test } from "vitest";
import type { ApiWrite } from "../api-proxy/api-write.ts";
import { claimFolder } from "../folder/manifest.ts";
import { findOrphanedDispatches } from "./dispatches.ts";
import { Entries } from "./entries.ts";
import { Recorder } from "./recorder.ts";
import { countWrites } from "./summary.ts";
import type { ClusterView } from "./views.ts";

type Write = Partial<ApiWrite>;

const CLUSTER = { regions: [{ name: "us" }, { name: "eu" }], region: () => ({ nats: [], runningServers: [] }) };
const REGISTER: Omit<ApiWrite, "start" | "end"> = {
  part: "us/server-1",
  method: "PUT",
  url: "/v1/jobs",
  idempotencyKey: undefined,
  bodyDigest: "",
  request: { Job: { ID: "web" } },
  status: 200,
  index: 7,
  response: { JobModifyIndex: 7 },
  delivered: true,
  sentAt: 0,
};
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "steppe-ledger-"));
  claimFolder(folder);
  return () => rmSync(folder, { recursive: true });
});

function record(...writes: Write[]): Entries {
  const entries = new Entries(folder);
  const recorder = new Recorder(CLUSTER as unknown as ClusterView, entries);
  for (const [n, write] of writes.entries()) recorder.record({ ...REGISTER, start: n * 10, end: n * 10 + 5, ...write });
  return entries;
}

function dispatch(child: string, more: Write = {}): Write {
  return {
    url: "/v1/job/mail/dispatch",
    request: {},
    response: { DispatchedJobID: child, JobCreateIndex: 7 },
    ...more,
  };
}
const lost = (child: string, more: Write = {}): Write => dispatch(child, { delivered: false, ...more });

test.each<[Write, string[]]>([
  [{ url: "/v1/job/a%2Fb?region=eu&namespace=x" }, ["1 eu x a/b"]],
  [{ request: { job: { id: "web", region: "eu" } } }, ["1 eu default web"]],
  [{ request: { Job: { ID: "web", Region: "global", Namespace: "x" } } }, ["1 us x web"]],
  [{ request: { Job: { ID: "web", Regions: ["eu"] } } }, []],
  [{ url: "/v1/job/web", request: {} }, []],
  [{ url: "/v1/job/web/evaluate" }, []],
  [{ url: "/v1/var/%zz", status: 400 }, []],
  [{ url: "/v1/job/web?purge=true", method: "DELETE", status: undefined }, ["0 us default web"]],
  [{ url: "/v1/job/web?purge=1&global=true", method: "DELETE" }, ["0 eu default web", "1 us default web"]],
])("the request %j is recorded as %j", (write, expected) => {
  expect(
    record(write)
      .all()
      .map((it) => `${it.count} ${it.region} ${it.namespace} ${it.name}`),
  ).toEqual(expected);
});

test.each<[string, Write[], acknowledged: number, doubled: number]>([
  ["two deliberate dispatches count as no duplicate", [dispatch("a"), dispatch("b")], 2, 0],
  ["a retry is a duplicate, and the next dispatch is not", [lost("a"), dispatch("b"), dispatch("c")], 3, 1],
  ["two retries are two duplicates", [lost("a"), lost("b"), dispatch("c", { part: "us/server-2" })], 3, 2],
  [
    "a retry with a new key is a duplicate",
    [lost("a", { idempotencyKey: "1" }), dispatch("b", { idempotencyKey: "2" })],
    2,
    1,
  ],
  ["a dispatch after a replay is no duplicate", [lost("a"), lost("a"), dispatch("a"), dispatch("b")], 2, 0],
  ["a dispatch before the replay is no duplicate", [lost("a"), dispatch("b"), dispatch("a")], 2, 0],
  ["a different payload is no duplicate", [lost("a"), dispatch("b", { bodyDigest: "other" })], 2, 0],
  ["a dispatch sent before the response was lost is no duplicate", [lost("a"), dispatch("b", { start: 1 })], 2, 0],
  ["a dispatch an hour later is no duplicate", [lost("a"), dispatch("b", { start: 3_600_000 })], 2, 0],
])("dispatches: %s", (_, writes, acknowledged, doubled) => {
  expect(countWrites(record(...writes).all())).toMatchObject({ acknowledged, doubled });
});

test.each([
  [["a", "b"], 1],
  [["b"], 0],
])("after a server dies and a dispatch is retried, the jobs %j count as %i doubled", async (ids, doubled) => {
  const entries = record(lost("", { status: undefined }), dispatch("b"));
  const job = { ParentID: "mail", Namespace: "default", CreateIndex: 7, JobModifyIndex: 7, SubmitTime: 3_000_000n };
  const jobs = ids.map((ID) => ({ ...job, ID }));
  await findOrphanedDispatches(entries, "us", jobs, async () => ({ Meta: {}, Payload: "" }));
  expect(countWrites(entries.all()).doubled).toBe(doubled);
});

test("the ledger file stays usable after a torn line", () => {
  record({});
  appendFileSync(join(folder, "ledger.jsonl"), '\n{"id":');
  record({});
  expect(new Entries(folder).all().map(({ id }) => id)).toEqual([1, 2]);
});
