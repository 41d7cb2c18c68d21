// The logger writes to its process's standard output, so each case has a process of its own.
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";

async function output(level: string, isTerminal: boolean, calls: string): Promise<string> {
  const script = `
    import { createLogger } from ${JSON.stringify(import.meta.resolve("./logger.ts"))};
    process.stdout.isTTY = ${isTerminal};
    const logger = await createLogger("${level}", false);
    ${calls}`;
  const env = { ...process.env, NO_COLOR: "1" };
  return (await promisify(execFile)(process.execPath, ["--input-type=module", "-e", script], { env })).stdout;
}

test("a failure that is handled has no stack trace, and a bug or a line at the level error has", async () => {
  const calls = `
    const refused = Object.assign(new Error("refused"), { code: "ECONNREFUSED" });
    const err = new Error("no answer", { cause: new AggregateError([refused], "all") });
    logger.child({ a: 1 }).warn({ err }, "handled");
    logger.warn({ err: new Error("failed", { cause: new TypeError("bug") }) }, "bug");
    logger.error({ err }, "unexpected");
    logger.level = "trace";
    logger.warn({ err }, "traced");`;
  const lines = (await output("debug", false, calls)).trimEnd().split("\n");
  const [handled, bug, unexpected, traced] = lines.map((it) => JSON.parse(it).err);
  const aggregateErrors = [{ type: "Error", message: "refused", code: "ECONNREFUSED" }];
  expect(handled).toEqual({
    type: "Error",
    message: "no answer",
    cause: { type: "AggregateError", message: "all", aggregateErrors },
  });
  for (const { stack } of [bug.cause, unexpected, traced]) expect(stack).toContain("\n    at ");
});

test.for([true, false])("no text can start a line or control a terminal (pretty: %s)", async (isTerminal) => {
  const calls = String.raw`
    const text = "a\r\nforged\x1b[2J\x9b\u202e\\u001b\\nforged";
    logger.info({ job: text, name: text, [text]: { [text]: [text] } }, text);
    logger.error({ err: new Error(text, { cause: new Error(text) }) }, "failed");`;
  const lines = (await output("info", isTerminal, calls)).trimEnd().split("\n");
  expect(lines.filter((it) => /[^ -~]|^\s*forged/.test(it))).toEqual([]);
  expect(lines.filter((it) => !it.startsWith(" "))).toHaveLength(2);
  expect(lines.some((it) => /^ +at /.test(it))).toBe(isTerminal);
});
