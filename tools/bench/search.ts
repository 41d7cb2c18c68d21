// What a user of `steppe chaos search` waits for, in turns with a release.
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { SearchResult } from "../../packages/chaos/src/schema/search-result.ts";
import { CURRENT, releaseCommand } from "../../test/upgrade/releases.ts";
import { type Cell, figure, median, type Scenario } from "./scenario.ts";

const ROOT = join(import.meta.dirname, "../..");
const RELEASE = process.env.BENCH_AGAINST ?? "5872c5fc";
const WANTED = new RegExp(process.env.BENCH_CASE ?? "");
/** One round of the searches takes three quarters of an hour. Each has its number as the seed. */
const ROUNDS = Number(process.env.BENCH_ROUNDS ?? 1);
const SECONDS = Number(process.env.BENCH_SECONDS ?? 600);
const STARTS = 5;
const PAIR = join(ROOT, "test/chaos/pair/scenario.hcl");
/** The release has no patterns, so its default kinds give both the same trials. */
const KINDS = "partition,crash,freeze";

interface Case {
  readonly rows: readonly string[];
  readonly rounds: number;
  /** A figure for each row. */
  measure(steppe: string, seed: number): number[];
}

const CASES: readonly Case[] = [
  { rows: ["cluster up, three regions, s"], rounds: STARTS, measure: (steppe) => [startCluster(steppe)] },
  {
    rows: ["correct two-member store: trials that pass per ten minutes"],
    rounds: ROUNDS,
    measure(steppe, seed) {
      const { trials, durationMs } = runSearch(steppe, seed, 0, [
        "-kinds",
        KINDS,
        "-for",
        `${SECONDS}s`,
        "-var",
        "variant=correct",
        PAIR,
      ]);
      // The trials in progress at the end, and their repetitions, make a search longer than it was asked to be.
      return [(trials.filter(({ verdict }) => verdict === "passed").length * 600_000) / durationMs];
    },
  },
  violation("two-member store", "-kinds", "partition", PAIR),
  violation("Redis", "-kinds", KINDS, join(ROOT, "examples/redis/scenario.hcl")),
];

export const search: Scenario = {
  name: "search",
  summary: "the time to a chaos search's verdict, in turns with BENCH_AGAINST (default: 5872c5fc); requires Redis",
  async run() {
    const commands = [CURRENT, releaseCommand(RELEASE)];
    // The first start builds the bundle, and fills the compile cache.
    commands.forEach(startCluster);
    const rows = CASES.filter((it) => it.rows.some((row) => WANTED.test(row))).flatMap((it) => compare(it, commands));
    return [{ title: "Time to a verdict", columns: ["what", "this checkout", RELEASE, "ratio"], rows }];
  },
};

function compare({ rows, rounds, measure }: Case, commands: readonly string[]): Cell[][] {
  const turns = Array.from({ length: rounds }, (_, n) => commands.map((it) => measure(it, n + 1)));
  const cell = (values: number[]): Cell => (rounds === 1 ? figure(median(values).median) : median(values));
  return rows.map((row, n) => {
    const pairs = turns.map((turn) => turn.map((figures) => figures[n]) as [number, number]);
    console.error(`${row}: ${pairs.map((it) => it.map(figure).join(" against ")).join(", ")}`);
    return [row, cell(pairs.map(([a]) => a)), cell(pairs.map(([, b]) => b)), cell(pairs.map(([a, b]) => a / b))];
  });
}

function violation(name: string, ...args: string[]): Case {
  return {
    rows: ["first sign of a violation", "first violation", "shrunk and replayed three times"].map(
      (it) => `${name}: ${it}, s`,
    ),
    rounds: ROUNDS,
    measure(steppe, seed) {
      const { finding, durationMs } = runSearch(steppe, seed, 3, args);
      const { foundAfterMs = Number.NaN, suspectedAfterMs = foundAfterMs } = finding ?? {};
      return [suspectedAfterMs, foundAfterMs, durationMs].map((ms) => ms / 1000);
    },
  };
}

function runSearch(steppe: string, seed: number, code: number, args: readonly string[]): SearchResult {
  using report = mkdtempDisposableSync(join(tmpdir(), "steppe-bench-"));
  const all = ["chaos", "search", "-json", "-seed", `${seed}`, "-report", report.path, ...args];
  const { status, stdout } = spawnSync(steppe, all, { stdio: ["ignore", "pipe", "inherit"], maxBuffer: Infinity });
  if (status !== code) throw new Error(`${steppe} ${all.join(" ")} exited with ${status}, expected ${code}`);
  return JSON.parse(stdout.toString());
}

/** In seconds. */
function startCluster(steppe: string): number {
  using folder = mkdtempDisposableSync(join(tmpdir(), "steppe-bench-"));
  const startMs = performance.now();
  execFileSync(steppe, ["cluster", "up", "-http-port", "0", "-json", "-dir", folder.path], { stdio: "pipe" });
  const tookMs = performance.now() - startMs;
  execFileSync(steppe, ["cluster", "down", "-dir", folder.path], { stdio: "pipe" });
  return tookMs / 1000;
}
