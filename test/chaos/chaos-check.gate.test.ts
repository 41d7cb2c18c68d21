// `chaos check`, and the recording and saving of a history, in processes with small heaps.
import { spawnSync } from "node:child_process";
import { mkdtempSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { steppeCommand } from "@steppe/cluster/internal";
import { removeTreeSync } from "@steppe/runtime/remove-tree";
import { afterAll, expect, test } from "vitest";

const root = mkdtempSync(join(tmpdir(), "steppe-check-test-"));
afterAll(() => removeTreeSync(root));

const read = (result: unknown, key = "x"): string =>
  `${JSON.stringify({ client: "c", key, call: { op: "read" }, start: 1, end: 2, outcome: "ok", result })}\n`;
const VALUES = Array.from({ length: 5_000 }, (_, n) => `value-of-eu-${n}`);

async function check(history: string, ...flags: string[]) {
  const file = join(root, "history.jsonl");
  writeFileSync(file, history);
  const [program = "", ...args] = [...(await steppeCommand()), "chaos", "check", ...flags, file];
  const env = { ...process.env, NODE_OPTIONS: "--max-old-space-size=96" };
  return spawnSync(program, args, { encoding: "utf8", env });
}

test.each([
  ["many large reads", () => read(VALUES).repeat(600)],
  ["one huge line", () => read([0]).replace("[", `[${"{},".repeat(5e6)}`)],
])("a history of %s that does not fit in memory is refused", async (_, history) => {
  const stderr = expect.stringMatching(/out of memory at line \d+ .*--max-old-space-size/);
  expect(await check(history(), "-model", "set")).toMatchObject({ status: 1, stderr });
});

test.each([
  [read([], "\u007f\u009b"), []],
  ['{"\u009b":\u009b}', []],
  [read([], "\u009b"), ["-model", "set", "-json"]],
  ["", ["-model", "\u009b"]],
])("the control characters of %j %j are escaped", async (history, flags) => {
  const { stdout, stderr } = await check(history, ...flags);
  expect(stdout + stderr).toContain("\\u009b");
  expect(stdout + stderr).not.toMatch(/(?!\n)\p{Cc}/u);
});

test("-initial and -ignore-field apply, and any other field that is ignored gets a note", async () => {
  const call = { op: "write", value: 1, ttl: 60 };
  const write = JSON.stringify({ client: "d", key: "x", call, start: 1, end: 2, outcome: "ok", shard: 3 });
  const result = await check(read(0) + read(1) + write, "-model", "register", "-initial", "0", "-ignore-field", "ttl");
  expect(result).toMatchObject({ status: 0, stderr: 'Note: The unknown field "shard" is ignored.\n' });
});

test("a run whose reads are large stops its clients in time, and undoes its fault", async () => {
  const script = `
    import { FakeCluster } from "${new URL("../../packages/chaos/src/run/testing/fake-cluster.ts", import.meta.url)}";
    let [value, isLarge, onFull] = [null, false];
    const full = new Promise((resolve) => (onFull = resolve));
    const read = () => (isLarge ? Buffer.alloc(2e6, "x").toString() : value);
    const result = await new FakeCluster().run(
      {
        workloads: [{ name: "r", model: "register", rate: Infinity, write: (it) => (value = it), read }],
        steps: [{ atMs: 0, run: () => ((isLarge = true), () => (isLarge = false)) }],
        checks: [{ atMs: 0, run: () => full }],
      },
      { onProgress: (line) => line.includes("no longer fits in memory") && onFull() },
    );
    console.log(result.verdict, isLarge, result.workloads[0].clients[0].ok < 200);`;
  const [node = ""] = await steppeCommand();
  const args = ["--max-old-space-size=96", "--input-type=module", "-e", script];
  expect(spawnSync(node, args, { encoding: "utf8" })).toMatchObject({ status: 0, stdout: "violated false true\n" });
});

test("a history that is larger than the heap is saved", async () => {
  const report = new URL("../../packages/chaos/src/report/", import.meta.url);
  const script = `
    import { writeReport } from "${report}write-report.ts";
    import { resultWith } from "${report}testing/results.ts";
    const operations = Array(100).fill({ ...${read(null)}, result: "x".repeat(2e6) });
    const history = { workloads: [{ name: "x", model: "register", operations }], faults: [] };
    await writeReport(resultWith(), "out", { history });`;
  const [node = ""] = await steppeCommand();
  const args = ["--max-old-space-size=96", "--input-type=module", "-e", script];
  expect(spawnSync(node, args, { cwd: root, encoding: "utf8" })).toMatchObject({ status: 0 });
  expect(statSync(join(root, "out/history.jsonl")).size).toBeGreaterThan(2e8);
});
