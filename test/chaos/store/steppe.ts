// `steppe chaos` on a variant of the store. Each call starts its own clusters, and writes its report to `FOLDER/out`.
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ChaosResult } from "@steppe/chaos";
import type { SearchResult } from "../../../packages/chaos/src/schema/search-result.ts";
import { steppeIn } from "../../support/chaos-command.ts";
import { VARIANTS, type VariantName } from "./variants.ts";

export function historyFile(name: VariantName): string {
  return join(import.meta.dirname, "histories", `${name}.jsonl.gz`);
}

/** One run, with the variant's faults from the table. */
export function run(name: VariantName, folder: string): Promise<ChaosResult> {
  return onVariant(name, folder, ["run", ...VARIANTS[name].faults.flatMap((it) => ["-fault", it])]);
}

/** A search that ends at its first violation. */
export function search(name: VariantName, folder: string, flags: readonly string[]): Promise<SearchResult> {
  // A search draws a power loss only if it is asked to.
  const kinds = VARIANTS[name].faults.some((it) => it.startsWith("power-loss")) ? ["-kinds", "power-loss,crash"] : [];
  return onVariant(name, folder, ["search", ...kinds, "-shrink-for", "0s", "-replays", "0", ...flags]);
}

function onVariant<Result>(name: VariantName, folder: string, args: readonly string[]): Promise<Result> {
  const outside = name === "data-elsewhere" ? ["-var", `data_dir=${folder}`] : [];
  return chaos(
    folder,
    [...args, "-var", `variant=${name}`, ...outside],
    join(import.meta.dirname, VARIANTS[name].scenario),
  );
}

export async function chaos<Result>(folder: string, args: readonly string[], scenario: string): Promise<Result> {
  mkdirSync(folder, { recursive: true });
  const common = ["-json", "-report", "out", scenario];
  const { code, stdout, stderr } = await steppeIn(folder, ["chaos", ...args, ...common]);
  writeFileSync(join(folder, "progress.log"), stderr);
  if (stdout === "") throw new Error(`steppe exited with ${code}: ${stderr.trim()}`);
  return JSON.parse(stdout);
}
