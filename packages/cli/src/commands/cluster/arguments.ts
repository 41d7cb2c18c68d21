import { resolve } from "node:path";
import { defaultFolder } from "@steppe/cluster";
import { type Flags, type FlagTable, readArguments, UsageError } from "../../command-line.ts";

/** Released versions took these with every subcommand, so where they have no effect they are a warning, not an error. */
const TOLERATED: FlagTable = {
  json: "toggle",
  regions: "text",
  servers: "text",
  workers: "text",
  clients: "text",
  "nats-nodes": "text",
  "http-port": "text",
  docker: "toggle",
  from: "text",
  "one-way": "toggle",
  latency: "text",
  loss: "text",
  f: "toggle",
};

interface Arguments<F extends FlagTable> {
  readonly folder: string;
  readonly flags: Flags<F>;
  readonly words: readonly string[];
}

/** Reads a subcommand's own flags and `-dir`. */
export function argumentsOf<const F extends FlagTable>(args: readonly string[], own: F, wordsMax = 0): Arguments<F> {
  const [{ dir, ...flags }, words] = readArguments(args, { ...TOLERATED, ...(own as FlagTable), dir: "text" });
  if (words.length > wordsMax) throw new UsageError(`unexpected argument ${JSON.stringify(words[wordsMax])}`);
  for (const [name, value] of Object.entries(flags)) {
    if (value !== undefined && !Object.hasOwn(own, name))
      warn(`-${name} does not apply to this command, and is ignored.`);
  }
  return { folder: resolve(dir ?? defaultFolder()), flags: flags as Flags<F>, words };
}

export function warn(text: string): void {
  process.stderr.write(`Warning: ${text}\n`);
}
