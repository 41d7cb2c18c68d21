import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { type CopyOrder, planCopy } from "./copy-tree.ts";

const FILL = `mkdir -p from/wal from/größe to; cd from
printf 12345 >base; ln base twin; ln -s /elsewhere link; mkfifo fifo; printf 678 >wal/1; printf 9 >größe/conf
chmod 640 base; chmod 700 . wal; touch -t 200102030405 base wal`;

const LIMITS = { bytes: 14, files: 8, restMs: 60_000 };

function prepare(more: Partial<CopyOrder> = {}) {
  const cwd = mkdtempSync(join(tmpdir(), "steppe-copy-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  execFileSync("sh", ["-ec", FILL], { cwd });
  const order = { name: "./data", from: join(cwd, "from"), to: join(cwd, "to"), hollow: [], steady: [], ...more };
  return { ...order, copied: () => readdirSync(order.to, { recursive: true }).sort() };
}

test("a copy keeps contents, modes, times and links, and reports its progress", () => {
  const order = prepare();
  const progress: number[][] = [];
  planCopy(order, LIMITS)((...figures) => progress.push(figures));

  expect(order.copied()).toEqual(["base", "größe", "größe/conf", "link", "twin", "wal", "wal/1"]);
  for (const name of ["", "base", "wal"]) {
    const { mode, mtimeMs } = statSync(join(order.from, name));
    expect(statSync(join(order.to, name))).toMatchObject({ mode, mtimeMs: expect.closeTo(mtimeMs, 0) });
  }
  // Only for a file: on APFS, a directory's link count includes its entries, and the FIFO is not copied.
  expect(statSync(join(order.to, "base"))).toMatchObject({ nlink: 2, ino: statSync(join(order.to, "twin")).ino });
  expect([readFileSync(join(order.to, "twin"), "utf8"), readlinkSync(join(order.to, "link"))]).toEqual([
    "12345",
    "/elsewhere",
  ]);
  expect([progress[0], progress.length]).toEqual([[0, 14], 8]);
});

test.each([
  [{ bytes: 13 }, "more than 13 bytes"],
  [{ files: 7 }, "more than 7 files"],
])("a directory over the limit %j is rejected before anything is copied", (limit, message) => {
  const order = prepare();
  expect(() => planCopy(order, { ...LIMITS, ...limit })).toThrow(message);
  expect(order.copied()).toEqual([]);
});

/** Runs the script in the source when all but the last entry have been copied. */
function copyDuring(script: string, order: CopyOrder, restMs: number): void {
  let left = LIMITS.files;
  const limits = { bytes: Infinity, files: Infinity, restMs };
  planCopy(order, limits)(() => void (--left === 0 && execFileSync("sh", ["-ec", script], { cwd: order.from })));
}

test("data that changes during the copy ends up as it was at one instant", () => {
  const order = prepare({ steady: ["", "wal"] });
  copyDuring("printf 54321 >base; rm link; mv größe link; rm -r wal; printf 0 >new", order, LIMITS.restMs);
  const read = (name: string): string => readFileSync(join(order.to, name), "utf8");
  expect(order.copied()).toEqual(["base", "link", "link/conf", "new", "twin"]);
  expect(["base", "twin", "link/conf", "new"].map(read)).toEqual(["54321", "54321", "9", "0"]);
});

test("data that does not rest is refused, but other files may change", () => {
  expect(() => copyDuring("echo >>wal/1", prepare({ steady: ["wal"] }), 0)).toThrow("./wal/1 keeps changing");
  expect(() => copyDuring("echo >>base", prepare({ steady: ["wal"] }), 0)).not.toThrow();
});

test("a file that is removed during the copy is left out", () => {
  const order = prepare();
  planCopy(order, LIMITS)(() => rmSync(join(order.from, "wal/1"), { force: true }));
  expect(order.copied()).toEqual(["base", "größe", "größe/conf", "link", "twin", "wal"]);
});

test.each<[Partial<CopyOrder>, string[]]>([
  [{ only: [] }, []],
  [{ only: ["wal", "größe/conf"] }, ["größe", "größe/conf", "wal"]],
  [{ hollow: ["wal", "größe"] }, ["base", "größe", "link", "twin", "wal"]],
])("%j copies %j", (more, names) => {
  const order = prepare(more);
  planCopy(order, LIMITS)(() => {});
  expect(order.copied()).toEqual(names);
});
