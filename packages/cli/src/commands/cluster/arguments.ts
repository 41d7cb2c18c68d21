import { resolve } from "node:path";
import { defaultFolder } from "@steppe/cluster";
import type { Command, Declaration } from "../../command.ts";
import { type CommandLine, type Flags, type FlagTable, type ReadOptions, readArguments } from "../../command-line.ts";
import { flag, section } from "../../flag.ts";

export const COMMON_FLAGS = section("General options", {
  json: flag.switch("Print the result as JSON."),
  dir: flag.text(
    "DIR",
    "Directory for the cluster's data and logs. Each directory is a separate cluster. Default: ~/.cache/steppe/cluster.",
  ),
});

export const JSON_FLAGS = { json: COMMON_FLAGS.json };

/** Declares a subcommand of `cluster`. It accepts `-dir`, and gets the cluster's directory as `folder`. */
export function clusterCommand<F extends FlagTable>(declaration: Declaration<F, { readonly folder: string }>): Command {
  return {
    ...declaration,
    flags: { ...declaration.flags, dir: COMMON_FLAGS.dir },
    run: async (args) => await declaration.run(readOwn(args, declaration.flags, { maxNames: 0, ...declaration })),
  };
}

/**
 * Parses the common flags of a fault command, and returns the fault's own flags unparsed, with the positional
 * arguments, in `names`.
 */
export function verbArguments(args: CommandLine) {
  return readOwn(args, JSON_FLAGS, { keepUnknown: true });
}

function readOwn<F extends FlagTable>(args: CommandLine, own: F, options: ReadOptions) {
  const [{ dir, ...flags }, names] = readArguments(args, { ...(own as FlagTable), dir: COMMON_FLAGS.dir }, options);
  return { folder: resolve(dir ?? defaultFolder()), flags: flags as Flags<F>, names, args };
}

export function warn(text: string): void {
  process.stderr.write(`Warning: ${text}\n`);
}
