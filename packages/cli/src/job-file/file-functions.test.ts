import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { readJob } from "@steppe/jobspec/files";
import { afterAll, expect, test } from "vitest";
import { fileFunctions } from "./file-functions.ts";

const working = mkdtempSync(join(tmpdir(), "steppe-file-functions-"));
const jobFile = join(working, "jobs");
const FILES = {
  "jobs/own.txt": "own",
  "top/only.txt": "top",
  "jobs/both/same.txt": "same",
  "both/same.txt": "same",
  "jobs/both/differs.txt": "own",
  "both/differs.txt": "top",
  "both/more.txt": "",
  "odd/a(1).txt": "",
  "odd/a.txt": "",
  "odd/!b": "",
  "odd/.c": "",
  "latin1.txt": Buffer.from("é", "latin1"),
};
for (const [name, content] of Object.entries(FILES)) {
  mkdirSync(dirname(join(working, name)), { recursive: true });
  writeFileSync(join(working, name), content);
}
symlinkSync(".", join(working, "top/loop"));

afterAll(() => rmSync(working, { recursive: true }));

function evaluate(expression: string): { value: unknown; warnings: string[] } {
  const warnings: string[] = [];
  const functions = new Map(fileFunctions({ jobFile, working }, (it) => warnings.push(it)));
  const text = `job "a" { meta { result = jsonencode(${expression}) } }`;
  const { Meta } = readJob({ text, filename: "a.hcl", functions }) as { Meta: { result: string } };
  return { value: JSON.parse(Meta.result), warnings };
}

test.each([
  ['file("own.txt")', "own"],
  ['file("top/only.txt")', "top"],
  ['file("both/same.txt")', "same"],
  ['filebase64("top/only.txt")', "dG9w"],
  ['[for it in ["own.txt", "top/only.txt", "top", "none"] : fileexists(it)]', [true, true, false, false]],
  ['fileset(".", "o*.txt")', ["own.txt"]],
  ['fileset("top", "**")', ["loop/only.txt", "only.txt"]],
  ['fileset("both", "s*")', ["same.txt"]],
  ['abspath("top")', join(working, "top")],
  ['try(file("none"), "default")', "default"],
])("%s looks beside the job file, then in the working directory", (expression, value) => {
  expect(evaluate(expression)).toEqual({ value, warnings: [] });
});

test.each([
  ['file("both/differs.txt")', "own", "both/differs.txt"],
  ['filebase64("both/differs.txt")', "b3du", "both/differs.txt"],
  ['fileset("both", "*")', ["differs.txt", "same.txt"], "both"],
  ['abspath("both")', join(jobFile, "both"), "both"],
])("%s warns that Nomad would return a different result", (expression, value, path) => {
  const warning = `${expression} uses ${join(jobFile, path)}, beside the job file; Nomad would use ${join(working, path)}, which differs`;

  expect(evaluate(expression)).toEqual({ value, warnings: [warning] });
});

test.each([
  ["*", ["!b", ".c", "a(1).txt", "a.txt"]],
  ["a(*).txt", ["a(1).txt"]],
  ["?.{txt}", ["a.txt"]],
  ["!b", ["!b"]],
  ["/a.txt", ["a.txt"]],
])("fileset reads %s as Nomad does", (pattern, names) => {
  expect(evaluate(`fileset("odd", "${pattern}")`).value).toEqual(names);
});

test("a missing file's error names both directories, and a file that is not UTF-8 is refused", () => {
  expect(() => evaluate('file("none")')).toThrow(`no file exists at ${jobFile}/none or ${working}/none`);
  expect(() => evaluate('file("latin1.txt")')).toThrow('"latin1.txt" is not UTF-8 text; use filebase64');
});
