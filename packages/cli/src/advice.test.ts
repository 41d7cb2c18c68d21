// Every `steppe` command in the sources' messages exists, and has valid flags. One that is quoted as advice, in
// backticks or after "run" or "see", also has all that its usage requires. test/cli/deploys.ts types the advice that is
// put together at run time.
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { subcommandsOf } from "./command.ts";
import { readArguments } from "./command-line.ts";
import { findCommand } from "./commands.ts";

const PACKAGES = join(import.meta.dirname, "../..");
/** The opening quote, and the words. A command that starts with an expression is a help text's or an error's prefix. */
const QUOTED = /(\\`|(?<=["'].*)`|(?:run|see) "|"|\()steppe ([a-z](?:[^`"()|$\\]|\$\{[^}]*\})*)(?=\\?`|["|)])/g;
/** Names of keys, the help, and a mention of how to reach a cluster. */
const NOT_COMMANDS = /^(keyring|wrapping key|agent authority|help.*|cluster exec)$/;

const quoted = globSync("*/src/**/*.{ts,tsx}", { cwd: PACKAGES })
  .filter((path) => !/\.test\.tsx?$/.test(path))
  .flatMap((path) =>
    readFileSync(join(PACKAGES, path), "utf8")
      .split("\n")
      .filter((line) => !/^\s*(\/\/|\/?\*)/.test(line))
      .flatMap((line) => [...line.matchAll(QUOTED)])
      .map(([, opening, text = ""]) => ({ path, text: text.trim(), isAdvice: opening !== '"' })),
  )
  .filter(({ text }) => !NOT_COMMANDS.test(text));

/** Throws if the words are no command. Returns what its usage requires and they lack. */
async function missingFrom(text: string): Promise<string[]> {
  const words = text
    .replace(/-\$\{role\}/, "-server")
    .replaceAll(/\$\{options\}/g, "")
    .replaceAll(/\$\{[^}]*\}/g, "1")
    .split(/\s+/);
  const found = findCommand(words);
  if (found === undefined) throw new Error("no such command");
  const parent = await found.load();
  const subcommand = subcommandsOf(parent).get(found.rest[0] ?? "");
  const { usage, flags } = subcommand ?? parent;
  const args = found.rest.slice(subcommand ? 1 : 0);
  if (args.includes("-help")) return [];
  const [, operands] = readArguments(args, flags, { flagsFirst: usage.startsWith("cluster exec") });
  const [withValues, names] = [/ (-[a-z-]+) [A-Z]+/g, /\b[A-Z][A-Z|]+\b/g];
  const forms = usage.split(/\n| \| /).map((form) => {
    const required = form.replaceAll(/\[[^\]]*\]/g, "");
    const lacking = [...required.matchAll(withValues)].flatMap(([, flag = ""]) => (args.includes(flag) ? [] : flag));
    return [...lacking, ...(required.replaceAll(withValues, "").match(names) ?? []).slice(operands.length)];
  });
  return forms.sort((a, b) => a.length - b.length)[0] ?? [];
}

test("the commands in messages are complete", async () => {
  expect(quoted.length).toBeGreaterThan(50);
  const problems: string[] = [];
  for (const { path, text, isAdvice } of quoted) {
    const missing = await missingFrom(text).then(
      (it) => (isAdvice ? it : []),
      (error: Error) => [error.message],
    );
    if (missing.length > 0) problems.push(`${path}: steppe ${text}: ${missing.join(", ")}`);
  }
  expect(problems).toEqual([]);
});

test.each([
  ["job revert -global", ["JOB", "VERSION|TAG"]],
  ["operator log status", ["-data-dir"]],
  ["job revert -global web 3", []],
])("steppe %s lacks %j", async (text, missing) => {
  expect(await missingFrom(text)).toEqual(missing);
});
