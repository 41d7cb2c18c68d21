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

const TOGGLE = { ...flag.toggle("Ignored."), isHidden: true };
const TEXT = { ...flag.text("VALUE", "Ignored."), isHidden: true };

/** Earlier releases accepted these flags on every subcommand, so a misplaced one is a warning, not an error. */
const TOLERATED: FlagTable = {
  json: TOGGLE,
  regions: TEXT,
  servers: TEXT,
  workers: TEXT,
  clients: TEXT,
  "nats-nodes": TEXT,
  "http-port": TEXT,
  docker: TOGGLE,
  f: TOGGLE,
};
/**
 * Flags of the fault commands, which other subcommands also ignore with a warning. A fault command never ignores them,
 * because it would then inject a different fault than requested.
 */
const OF_FAULTS: FlagTable = { from: TEXT, "one-way": TOGGLE, latency: TEXT, loss: TEXT };

/** Declares a subcommand of `cluster`. It accepts `-dir`, and gets the cluster's directory as `folder`. */
export function clusterCommand<F extends FlagTable>(declaration: Declaration<F, { readonly folder: string }>): Command {
  return {
    ...declaration,
    flags: { ...declaration.flags, dir: COMMON_FLAGS.dir },
    run: async (args) =>
      await declaration.run(readOwn(args, declaration.flags, OF_FAULTS, { maxNames: 0, ...declaration })),
  };
}

/**
 * Parses the common flags of a fault command, and returns the fault's own flags unparsed, with the positional
 * arguments, in `names`.
 */
export function verbArguments(args: CommandLine) {
  return readOwn(args, JSON_FLAGS, {}, { keepUnknown: true });
}

function readOwn<F extends FlagTable>(args: CommandLine, own: F, ignored: FlagTable, options: ReadOptions) {
  const accepted: FlagTable = { ...TOLERATED, ...ignored, ...own };
  const [{ dir, ...flags }, names] = readArguments(args, { ...accepted, dir: COMMON_FLAGS.dir }, options);
  for (const [name, value] of Object.entries(flags)) {
    if (value !== undefined && !Object.hasOwn(own, name))
      warn(`-${name} does not apply to this command, and is ignored.`);
  }
  return { folder: resolve(dir ?? defaultFolder()), flags: flags as Flags<F>, names, args };
}

export function warn(text: string): void {
  process.stderr.write(`Warning: ${text}\n`);
}
