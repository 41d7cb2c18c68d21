// Checks the responses of every route group, with one table per group and one shared agent. With
// STEPPE_CONFORMANCE_ADDR, the rows run against that server instead, except those where Steppe differs on purpose.
import { randomBytes } from "node:crypto";
import { readdirSync } from "node:fs";
import { afterAll, beforeAll, describe, test } from "vitest";
import { checkRow } from "./check.ts";
import type { Row, Table } from "./row.ts";
import { openSubject, type Subject } from "./subject.ts";

const folder = new URL("tables/", import.meta.url);
const tables = await Promise.all(
  readdirSync(folder)
    .sort()
    .map(async (file) => ((await import(new URL(file, folder).href)) as { default: Table }).default),
);

/** An ID prefix that is unique to this run, so that several runs can use the same Nomad agent. */
const run = `conf-${randomBytes(4).toString("hex")}-`;
let rows = 0;
let subject: Subject;

const appliesToNomad = ({ differs }: Row) => differs === undefined;
const chosen = process.env.STEPPE_CONFORMANCE_ADDR ? appliesToNomad : () => true;

beforeAll(async () => {
  subject = await openSubject();
});

afterAll(async () => subject.close(run));

describe.each(tables)("$subject", ({ rows: all }) => {
  test.each(all.filter(chosen))("$name", async (row) => {
    rows += 1;
    await checkRow(subject.address, row, { ...subject.variables, id: `${run}${rows}` });
  });
});
