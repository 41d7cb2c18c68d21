// Usage: node test/chaos/store/catch-rates.ts [VARIANT…] [--runs 10] [--together 1] [--parallel 1] [--out DIR]
//
// Prints how often one default run, with the faults from the table, gives each variant its expected verdict. A bug
// gets only the workload that can show it. A variant that is named several times gets that many stores in each round.
//   --together   lets this many stores with the same faults share a run, since a cluster costs far more than a store.
//                Each has its own job and clients. They compete for the processors, which hides bugs with a short window.
//
// One run can miss a bug whose fault must fall in a short window, such as `late-sync` or `torn-transaction`. It also
// stops watching too early for `late-loss`, which takes a search.
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import type { ChaosResult } from "@steppe/chaos";
import { chaos, run } from "./steppe.ts";
import { NAMES, VARIANTS, type VariantName, variantNamed } from "./variants.ts";
import { isRefusal, type Judged, surpriseOf, workloadOf } from "./verdicts.ts";

type Batch = readonly [VariantName, ...VariantName[]];

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    runs: { type: "string", default: "10" },
    together: { type: "string", default: "1" },
    parallel: { type: "string", default: "1" },
    out: { type: "string" },
  },
});
const names = positionals.length > 0 ? positionals.map(variantNamed) : NAMES;
const out = resolve(options.out ?? mkdtempSync(join(tmpdir(), "steppe-store-")));

function countOf(option: "runs" | "together" | "parallel"): number {
  if (!/^[1-9]\d*$/.test(options[option])) throw new Error(`Invalid --${option} "${options[option]}".`);
  return Number(options[option]);
}

/** One run of each variant. A refusal is the verdict of a whole run, so such a variant runs alone. */
function round(): Batch[] {
  const alike = Map.groupBy(names, (it, n) => (isRefusal(VARIANTS[it].kind) ? n : VARIANTS[it].faults));
  return [...alike.values()].flatMap((group) => {
    const count = Math.ceil(group.length / countOf("together"));
    return [...Map.groupBy(group, (_, n) => n % count).values()] as unknown as Batch[];
  });
}

/** The variants' scenario, with its job and workloads once for each variant. */
function sharedScenario(batch: Batch): string {
  const file = join(import.meta.dirname, VARIANTS[batch[0]].scenario);
  const [text, dir] = [readFileSync(file, "utf8"), dirname(file)];
  const blocks = batch.flatMap((variant, n) => {
    const [{ kind }, name] = [VARIANTS[variant], `${variant}-${n}`];
    const workloads = [...text.matchAll(/^workload "(\w+)" \{([^}]*)\}/gm)]
      .filter(([, label]) => kind === undefined || isRefusal(kind) || label === workloadOf(kind))
      .map(
        ([, label, body = ""]) =>
          `workload "${label}.${name}" {${body.replace('"store"', `"${name}"`)}dir = "${dir}"\n}`,
      );
    return [
      `job {\nfile = "${dir}/store.nomad.hcl"\nvars = { name = "${name}", variant = "${variant}" }\n}`,
      ...workloads,
    ];
  });
  return [text.slice(0, text.indexOf("job {")), ...blocks].join("\n");
}

async function judge(batch: Batch, folder: string): Promise<Judged[]> {
  if (isRefusal(VARIANTS[batch[0]].kind)) return [await run(batch[0], folder)];
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, "shared.hcl"), sharedScenario(batch));
  const faults = VARIANTS[batch[0]].faults.flatMap((it) => ["-fault", it]);
  const result = await chaos<ChaosResult>(folder, ["run", ...faults], "shared.hcl");
  return batch.map((variant, n) => {
    const name = `${variant}-${n}`;
    const own = result.expectations.filter(({ id }) => id.endsWith(`.${name}`));
    return { ...result, expectations: own.map((it) => ({ ...it, id: it.id.replace(`.${name}`, "") })) };
  });
}

const waiting = Array.from({ length: countOf("runs") }, round)
  .flat()
  .entries();
const asExpected: VariantName[] = [];

async function work(): Promise<void> {
  for (const [number, batch] of waiting) {
    const results = await judge(batch, join(out, String(number)));
    for (const [n, name] of batch.entries()) {
      const surprise = surpriseOf(name, results[n] as Judged);
      if (surprise === undefined) asExpected.push(name);
      console.error(`run ${number}: ${name}: ${surprise ?? "as expected"}`);
    }
  }
}

console.error(`Reports: ${out}`);
await Promise.all(Array.from({ length: countOf("parallel") }, work));
for (const [name, { length: copies }] of Map.groupBy(names, (it) => it))
  console.log(`${name.padEnd(24)}  ${asExpected.filter((it) => it === name).length} of ${copies * countOf("runs")}`);
