import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ServiceRegistrationsResponse } from "@steppe/proto";
import { beforeEach, expect, test } from "vitest";
import { silent } from "../testing/fixtures.ts";
import { LastKnown } from "./last-known.ts";

const LIVE = ServiceRegistrationsResponse.create({
  Registrations: [{ ID: "a" }],
  Meta: { Regions: { OfRows: ["eu"] } },
});
const LOST = ServiceRegistrationsResponse.create({ Meta: { Regions: { Missing: [{ Region: "eu" }] } } });
let folder = "";

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "steppe-last-known-"));
  return () => rmSync(folder, { recursive: true });
});

const open = (supervisorDir = folder) => new LastKnown({ supervisorDir, taskName: "main" }, silent);

test("the last known instances of each lookup survive an agent restart", () => {
  const instances = open().update("db", LIVE);
  expect(instances).toMatchObject([{ ID: "a", Region: "eu" }]);
  const next = open();
  expect([next.update("web", LOST), next.update("db", LOST)]).toEqual([[], instances]);
});

test.each([
  ["cut short", '{"format":1,"loo'],
  ["of a later format", '{"format":2,"lookups":[["db",7]]}'],
])("a file that is %s is ignored", (_, text) => {
  writeFileSync(join(folder, "main.instances.json"), text);
  expect(open().update("db", LOST)).toEqual([]);
});

test("instances that cannot be stored are kept in memory", () => {
  writeFileSync(join(folder, "file"), "");
  const lastKnown = open(join(folder, "file"));
  lastKnown.update("db", LIVE);
  expect(lastKnown.update("db", LOST)).toMatchObject([{ ID: "a" }]);
});

test("the least recently used lookups are evicted beyond 16 MiB", () => {
  const large = { ...LIVE, Registrations: LIVE.Registrations.map((it) => ({ ...it, Tags: ["x".repeat(2 ** 21)] })) };
  const lastKnown = open();
  for (const name of ["in-use", "a", "b", "in-use", "c"]) lastKnown.update(name, large);
  const next = open();
  expect(["a", "b", "c", "in-use"].map((name) => next.peek(name, LOST).length)).toEqual([0, 1, 1, 1]);
});
