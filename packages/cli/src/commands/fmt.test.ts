// biome-ignore-all lint/suspicious/noTemplateCurlyInString: HCL interpolations
import { linkSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { readInput } from "../read-input.ts";
import { fmt } from "./fmt.ts";

let dir: string;
let file: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "steppe-fmt-"));
  file = join(dir, "a.hcl");
});
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(dir, { recursive: true });
});

test.each([
  ["Windows-1252", Buffer.from('a="Zoë"\n', "latin1"), "a.hcl was not formatted: it is not UTF-8 text"],
  ["UTF-16", Buffer.from('\ufeffa="x"\n', "utf16le"), "not UTF-8 text"],
  ["an unclosed string", Buffer.from('a="x\n'), "a.hcl:1:"],
  ["YAML", Buffer.from("a:\n  b: 1\n"), "a.hcl:1:"],
  ["nested heredocs of one name", Buffer.from("a = <<E\n${<<E\nx\nE\n}\n   y\nE\n"), "not formatted"],
])("a file with %s is reported and left alone, and the next is formatted", async (_, bytes, message) => {
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const next = join(dir, "b.hcl");
  writeFileSync(file, bytes);
  writeFileSync(next, "b=1\n");
  expect(await fmt.run(["-list=false", file, next])).toBe(1);
  expect(stderr).toHaveBeenCalledWith(expect.stringContaining(message));
  expect([readFileSync(file), readFileSync(next, "utf8")]).toEqual([bytes, "b = 1\n"]);
});

test.each([
  ["CRLF in a heredoc", "a = <<E\r\n x\r\n y\nE\r\n"],
  ["a block comment", "/* {\n     x=1\n */\na = 1\n"],
  ["a heredoc after a comment", "a = /* # */ <<E\n   x=1\nE\n"],
  ["a heredoc after nested strings", 'a = ["${f("//")}", <<E\n   x=1\nE\n]\n'],
  ["HCL 1", 'options = {\n  "a.b" = 1\n}\nmeta {\n  "c.d" = 12345678901234567890\n}\n'],
])("formatting preserves every byte of %s", async (_, text) => {
  writeFileSync(file, `z=1\n\n${text}`);
  expect(await fmt.run(["-list=false", file])).toBe(0);
  expect(readFileSync(file, "utf8")).toBe(`z = 1\n\n${text}`);
});

test("formatting preserves links and permissions", async () => {
  writeFileSync(file, "a    =    1\n", { mode: 0o600 });
  linkSync(file, join(dir, "hard"));
  symlinkSync(file, join(dir, "soft"));
  await fmt.run(["-list=false", join(dir, "soft")]);
  expect([readFileSync(join(dir, "hard"), "utf8"), statSync(file).mode & 0o777]).toEqual(["a = 1\n", 0o600]);
});

test("readInput names a file that is not UTF-8", async () => {
  writeFileSync(file, "\ufeffnode {}", "utf16le");
  await expect(readInput(file)).rejects.toThrow(`${file} is not UTF-8 text; save it as UTF-8`);
});
