// How often and how fast the defaults find published bugs in unchanged releases. Searches have random seeds, and run one
// trial at a time for 3 minutes, or 1 for a control. BENCH_CASE=etcd chooses rows, and BENCH_ROUNDS=0 only installs.
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { type Attempt, attempt, commandOf } from "../../test/chaos/track-record/attempt.ts";
import { ROWS, type Row, type Setup } from "../../test/chaos/track-record/rows.ts";
import { type Cell, figure, median, type Scenario } from "./scenario.ts";

const PROGRAMS = join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "steppe/track-record");
const WANTED = new RegExp(process.env.BENCH_CASE ?? "");
const ROUNDS = Number(process.env.BENCH_ROUNDS ?? 5);
const CONTROL_ROUNDS = Math.min(ROUNDS, 2);
const SECONDS_MAX = 180;

export const trackRecord: Scenario = {
  name: "track-record",
  summary: "finds published bugs in real releases, which it installs with micromamba and apt-get; takes an hour",
  async run() {
    const rows = ROWS.filter(({ name }) => WANTED.test(name));
    // A missing package should not end the benchmark after an hour.
    for (const { subject, control } of rows) [...subject.programs, ...(control.programs ?? [])].forEach(install);
    const measured = [];
    for (const row of rows) measured.push(await measure(row));
    return [
      {
        title: "Track record",
        columns: ["release", "report", "command", "caught", "seconds", "acknowledged", "control", "passed"],
        rows: measured.map(({ cells }) => cells),
        hasFailed: measured.some(({ isMet }) => !isMet),
      },
    ];
  },
};

async function measure(row: Row): Promise<{ cells: Cell[]; isMet: boolean }> {
  const { subject, control, report, isOutOfReach = false } = row;
  const attempts = await repeat(row, subject, isOutOfReach ? Math.min(ROUNDS, 1) : ROUNDS);
  const caught = attempts.filter(({ outcome, seconds }) => outcome === "caught" && seconds <= SECONDS_MAX);
  const controls = await repeat(
    row,
    { ...subject, ...control, searchFor: "1m" },
    caught.length > 0 ? CONTROL_ROUNDS : 0,
  );
  const passed = controls.filter(({ outcome }) => outcome === "passed");
  const spread = (of: (it: Attempt) => number): Cell => (caught.length > 0 ? median(caught.map(of)) : "–");
  const cells = [
    subject.label,
    report,
    `steppe ${commandOf(row)
      .map((it) => (it.includes(" ") ? `'${it}'` : it))
      .join(" ")}`,
    `${caught.length} of ${attempts.length}`,
    spread(({ seconds }) => seconds),
    spread(({ effort }) => effort?.acknowledged ?? 0),
    control.label,
    `${passed.length} of ${controls.length}`,
  ];
  return { cells, isMet: (isOutOfReach || caught.length === attempts.length) && passed.length === controls.length };
}

async function repeat(row: Row, setup: Setup, rounds: number): Promise<Attempt[]> {
  const attempts: Attempt[] = [];
  while (attempts.length < rounds) {
    const it = await attempt(row, setup, setup.programs.map(install));
    attempts.push(it);
    if (it.outcome !== (setup === row.subject ? "caught" : "passed")) console.error(it.progress);
    console.error(
      `${row.name}, ${setup.label}, ${attempts.length} of ${rounds}: ${it.outcome} after ${figure(it.seconds)} s`,
    );
  }
  return attempts;
}

/** Returns the directory of the programs. A Debian package is only unpacked, so it starts no service. */
function install(programs: string): string {
  const [first = "", ...others] = programs.split(" ");
  const prefix = join(PROGRAMS, first.replace(/[=:]/, "-"));
  const ofDebian = /^debian:(.*)/.exec(first)?.[1];
  const marker = join(prefix, `installed ${programs}`);
  if (!existsSync(marker)) {
    console.error(`installing ${programs}`);
    const cwd = ofDebian ? prefix : PROGRAMS;
    mkdirSync(cwd, { recursive: true });
    const run = (file: string, ...args: string[]) =>
      execFileSync(file, args, { cwd, stdio: ["ignore", "pipe", "inherit"] });
    if (ofDebian) run("sh", "-c", 'apt-get download "$0" && dpkg-deb -x "$0"_*.deb .', ofDebian);
    else run("micromamba", "create", "-y", "-p", prefix, "--override-channels", "-c", "conda-forge", first, ...others);
    writeFileSync(marker, "");
  }
  return join(prefix, ofDebian ? "usr/bin" : "bin");
}
