import { execFileSync } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

/** A program of two chunks. With the argument `start`, it calls `saveCodeCache` to mark the end of its startup. */
function program() {
  const folder = mkdtempSync(join(tmpdir(), "steppe-code-cache-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const files = {
    "run.mjs": `import { runChunk } from ${JSON.stringify(join(import.meta.dirname, "code-cache.ts"))};
      runChunk(import.meta.dirname + "/main.cjs");`,
    "main.cjs": `process.stdout.write(require("./other.cjs").greet());
      if (process.argv[2] === "start") require("@steppe/runtime/code-cache").saveCodeCache();`,
    "other.cjs": `exports.greet = () => require("node:path").basename(__filename);`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const env = { NODE_COMPILE_CACHE: join(folder, "cache"), NODE_NO_WARNINGS: "1" };
  return {
    run: (...args: string[]) => String(execFileSync(process.execPath, [join(folder, "run.mjs"), ...args], { env })),
    caches: (stage: string) => globSync(join(folder, `cache/*/*.cjs-*-${stage}`)).sort(),
  };
}

test("the code cache is written once at exit, and once more by a process that completes its startup", () => {
  const { run, caches } = program();
  const inodes = (stage: string) => caches(stage).map((file) => statSync(file).ino);
  expect(run()).toBe("other.cjs");
  const exited = inodes("exited");
  expect([exited.length, caches("started").length]).toEqual([2, 0]);
  expect(run("start")).toBe("other.cjs");
  const started = inodes("started");
  expect(started.length).toBe(2);
  expect(run("start")).toBe("other.cjs");
  expect([inodes("exited"), inodes("started")]).toEqual([exited, started]);
});

test.each([
  ["empty", () => Buffer.alloc(0)],
  ["damaged", (bytes: Buffer) => Buffer.from(bytes).fill(0xff, 64, bytes.length - 16)],
])("a code cache that is %s is ignored and replaced", (_, spoil) => {
  const { run, caches } = program();
  run("start");
  const [file = ""] = caches("started");
  const spoiled = spoil(readFileSync(file));
  writeFileSync(file, spoiled);
  expect(run("start")).toBe("other.cjs");
  expect(readFileSync(file)).not.toEqual(spoiled);
});
