// Usage: node test/chaos/store/search.ts [VARIANT…] [--parallel N] [--seed N] [--for 10m] [--out DIR] [--run] [--record]
//
// Searches each variant, by default all, and prints a line for each. Exits with 1 if a result is not the expected one.
//   --run      makes one run with the faults from the table, in place of a search
//   --record   saves the history of each expected result in histories/; a correct variant gets a run, and no search
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { gzipSync } from "node:zlib";
import { historyFile, run, search } from "./steppe.ts";
import { VARIANTS, type VariantName, variantNamed } from "./variants.ts";
import { JUDGED, type Judged, surpriseOf } from "./verdicts.ts";

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    parallel: { type: "string", default: "1" },
    seed: { type: "string" },
    for: { type: "string" },
    out: { type: "string" },
    run: { type: "boolean" },
    record: { type: "boolean" },
  },
});
const waiting = positionals.length > 0 ? positionals.map(variantNamed) : [...JUDGED];
const parallel = Number(options.parallel);
if (!Number.isInteger(parallel) || parallel < 1) throw new Error(`Invalid --parallel "${options.parallel}".`);
const out = resolve(options.out ?? mkdtempSync(join(tmpdir(), "steppe-store-")));

async function judge(name: VariantName, folder: string): Promise<Judged & { readonly where: string }> {
  if (options.run || (options.record && VARIANTS[name].kind === undefined))
    return { ...(await run(name, folder)), where: "one run" };
  const flags = (["seed", "for"] as const).flatMap((it) => (options[it] === undefined ? [] : [`-${it}`, options[it]]));
  const { verdict, result, trials, finding, seed } = await search(name, folder, flags);
  const inconclusive = trials.filter((it) => it.verdict === "error").length;
  const where = `trial ${finding?.trial ?? trials.length}, seed ${seed}${inconclusive > 0 ? `, ${inconclusive} inconclusive` : ""}`;
  return { verdict, expectations: result?.expectations ?? [], where };
}

function record(name: VariantName, folder: string): void {
  mkdirSync(dirname(historyFile(name)), { recursive: true });
  // Fractions of milliseconds would be a fifth of the file. Without them, operations can only seem to overlap more.
  const text = readFileSync(join(folder, "out/history.jsonl"), "utf8").replace(/("(?:start|end)":\d+)\.\d+/g, "$1");
  writeFileSync(historyFile(name), gzipSync(text, { level: 9 }));
}

async function lineOf(name: VariantName): Promise<string> {
  const [folder, startMs] = [join(out, name), performance.now()];
  const result = await judge(name, folder);
  const surprise = surpriseOf(name, result);
  if (surprise !== undefined) process.exitCode = 1;
  else if (options.record) record(name, folder);
  const violated = result.expectations.filter(({ status }) => status === "violated").map((it) => it.name);
  return [
    result.verdict.padEnd(8),
    result.where.padEnd(22),
    `${Math.round((performance.now() - startMs) / 1000)}s`.padStart(5),
    surprise === undefined ? "as expected" : `UNEXPECTED: ${surprise}`,
    ...violated.map((it) => `[${it}]`),
  ].join("  ");
}

async function work(): Promise<void> {
  for (let name = waiting.shift(); name !== undefined; name = waiting.shift()) {
    const line = await lineOf(name).catch((error: Error) => {
      process.exitCode = 1;
      return `UNEXPECTED: ${error.message}`;
    });
    console.log(`${name.padEnd(24)}  ${line}`);
  }
}

console.log(`Reports: ${out}`);
await Promise.all(Array.from({ length: parallel }, work));
