import { execFileSync } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

/** A program of two chunks. With the argument `start`, it calls `saveCodeCache` to mark the end of its startup. Others are uses. */
function program() {
  const folder = mkdtempSync(join(tmpdir(), "steppe-code-cache-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const files = {
    "run.mjs": `import { runChunk } from ${JSON.stringify(join(import.meta.dirname, "code-cache.ts"))};
      runChunk(import.meta.dirname + "/main.cjs");`,
    "main.cjs": `process.stdout.write(require("./other.cjs").greet());
      const { saveCodeCache, saveCodeCacheFor } = require("@steppe/runtime/code-cache");
      for (const use of process.argv.slice(2)) use === "start" ? saveCodeCache() : saveCodeCacheFor(use);`,
    "other.cjs": `exports.greet = () => require("node:path").basename(__filename);`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const env = { NODE_COMPILE_CACHE: join(folder, "cache"), NODE_NO_WARNINGS: "1" };
  return {
    run: (...args: string[]) => String(execFileSync(process.execPath, [join(folder, "run.mjs"), ...args], { env })),
    caches: () => globSync(join(folder, "cache/*/*.cjs-*")).sort(),
  };
}

test("the code cache is written once at exit, once for a completed startup, and once for each other use", () => {
  const { run, caches } = program();
  const rewrittenBy = (...args: string[]) => {
    const inodes = new Map(caches().map((file) => [file, statSync(file).ino]));
    expect(run(...args)).toBe("other.cjs");
    return caches().filter((file) => statSync(file).ino !== inodes.get(file)).length;
  };

  expect([rewrittenBy(), rewrittenBy("start"), rewrittenBy("list")]).toEqual([2, 2, 2]);
  expect([rewrittenBy(), rewrittenBy("start"), rewrittenBy("list"), rewrittenBy("start", "end")]).toEqual([0, 0, 0, 0]);
});

test.each([
  ["empty", () => Buffer.alloc(0)],
  ["cut short", (bytes: Buffer) => bytes.subarray(0, bytes.length / 2)],
  ["wrong in one bit", (bytes: Buffer) => Buffer.from(bytes).fill(bytes.readUInt8(200) ^ 1, 200, 201)],
  ["damaged", (bytes: Buffer) => Buffer.from(bytes).fill(0xff, 64, bytes.length - 16)],
])("a code cache that is %s is ignored and replaced", (_, spoil) => {
  const { run, caches } = program();
  run("start");
  const [file = ""] = caches();
  const spoiled = spoil(readFileSync(file));
  writeFileSync(file, spoiled);
  expect(run("start")).toBe("other.cjs");
  expect(readFileSync(file)).not.toEqual(spoiled);
});
