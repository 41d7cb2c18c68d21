import { resolve } from "node:path";
import { defaultFolder } from "@steppe/cluster";
import { type Flags, type FlagTable, type ReadOptions, readArguments, UsageError } from "../../command-line.ts";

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
  f: "toggle",
};
/** Not tolerated by the fault verbs: without one of these, a fault would be another than was asked for. */
const OF_FAULTS: FlagTable = { from: "text", "one-way": "toggle", latency: "text", loss: "text" };

interface Arguments<F extends FlagTable> {
  readonly folder: string;
  readonly flags: Flags<F>;
  readonly words: readonly string[];
}

/** Reads a subcommand's own flags and `-dir`. */
export function argumentsOf<const F extends FlagTable>(args: readonly string[], own: F, wordsMax = 0): Arguments<F> {
  const read = readOwn(args, own, OF_FAULTS);
  if (read.words.length > wordsMax) throw new UsageError(`unexpected argument ${JSON.stringify(read.words[wordsMax])}`);
  return read;
}

/** For a fault verb, whose own flags stay among the words. */
export function verbArguments(args: readonly string[]): Arguments<{ json: "switch" }> {
  return readOwn(args, { json: "switch" }, {}, { keepUnknown: true });
}

function readOwn<const F extends FlagTable>(
  args: readonly string[],
  own: F,
  ignored: FlagTable,
  options?: ReadOptions,
): Arguments<F> {
  const [{ dir, ...flags }, words] = readArguments(
    args,
    { ...TOLERATED, ...ignored, ...(own as FlagTable), dir: "text" },
    options,
  );
  for (const [name, value] of Object.entries(flags)) {
    if (value !== undefined && !Object.hasOwn(own, name))
      warn(`-${name} does not apply to this command, and is ignored.`);
  }
  return { folder: resolve(dir ?? defaultFolder()), flags: flags as Flags<F>, words };
}

export function warn(text: string): void {
  process.stderr.write(`Warning: ${text}\n`);
}
