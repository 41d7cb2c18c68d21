import { expect, expectTypeOf, test } from "vitest";
import { type Command, command } from "./command.ts";
import { flag, section } from "./flag.ts";
import { allFlags, helpOf, helpRow } from "./help.ts";

const GENERAL = section("General options", { json: flag.switch("Print JSON.") });

const save = command({
  usage: "log save [options] FILE",
  description: "Saves the log.",
  flags: { ...GENERAL, n: flag.number("N", "Entries."), sync: flag.negatable("Do not flush.") },
  maxNames: 1,
  async run({ flags }) {
    expectTypeOf(flags).toEqualTypeOf<Readonly<{ json: boolean; n: number | undefined; sync: boolean }>>();
    return flags.sync ? (flags.n ?? 0) : 1;
  },
});
const drop = command({ usage: "log drop", description: "Drops the log.", flags: GENERAL, run: async () => 0 });
const group: Command = {
  usage: `${save.usage}\n${drop.usage}`,
  description: "Manages the log.",
  flags: {},
  subcommands: { "log save": save, "log drop": drop },
  run: async () => 0,
};

test("a command gets the values of its declared flags", async () => {
  expect(await save.run(["-n", "3", "file"])).toBe(3);
  expect(await save.run(["-sync=false"])).toBe(1);
  await expect(save.run(["a", "b"])).rejects.toThrow('unexpected argument "b"');
  await expect(drop.run(["-n=3"])).rejects.toThrow("unknown option -n");
});

test("help and completion list every flag, and shared ones once", () => {
  expect([...allFlags(group).keys()]).toEqual(["json", "n", "sync"]);
  expect(helpOf(group)).toBe(`Usage: steppe log save [options] FILE
       steppe log drop

  Manages the log.

  log save               Saves the log.
    -n N                 Entries.
    -sync=false          Do not flush.

  log drop               Drops the log.

General options:
  -json                  Print JSON.`);
});

test("a long flag gets its own line, and its description wraps", () => {
  const lines = helpRow(`-${"x".repeat(29)}`, `${"word ".repeat(11)}end`).split("\n");
  expect(lines.map(({ length }) => length)).toEqual([30, 79, 28]);
});

test("a description is wrapped to 80 columns, and its examples keep their lines", () => {
  const description = `${"word\n  ".repeat(16)}end\n\n    steppe log drop\n    steppe log save`;
  expect(helpOf({ ...drop, description, flags: {} }).split("\n\n")).toEqual([
    "Usage: steppe log drop",
    ` ${" word".repeat(15)}\n  word end`,
    "    steppe log drop\n    steppe log save",
  ]);
});
