// Picks the lines of the service's logs that are nearest in time to a violation, and gives each its time in the run.
import { stripVTControlCharacters } from "node:util";
import { redact, type Secrets } from "@steppe/cluster";
import { type ChaosResult, effectMsOf } from "../schema/result.ts";
import type { LogSample } from "../target/log-clock.ts";
import { abridge, decode } from "../target/output.ts";

export interface ServiceLog {
  /** Such as `eu/client-1 redis 65f5a300`. */
  readonly source: string;
  readonly lines: readonly { readonly atMs: number; readonly text: string }[];
  /** How many lines it has since the test began. */
  readonly total: number;
}

interface Line {
  readonly atMs: number;
  readonly start: number;
  readonly end: number;
}

interface Ranked {
  readonly line: Line;
  readonly distance: number;
}

/** Per file, so that a task that logs much cannot crowd out the others. */
const LINES_MAX = 100;
const VIOLATIONS_MAX = 3;
/** A violation is often caused just before its witness. */
const LEAD_MS = 10_000;
const LF = 0x0a;
/** `docker logs --timestamps` begins each line with this many characters. */
const TIMESTAMP_LENGTH = "2000-01-01T00:00:00.000000000Z ".length;
const TASK_LOG = /^(.+)\/([\da-f]{8})\/(.+)\.std(?:out|err)\.\d+$/;
const COMPOSE_LOG = /^compose\.logs\/(.+)$/;

export class ServiceLogs {
  readonly logs: ServiceLog[] = [];
  readonly #startEpochMs: number;
  readonly #moments: readonly number[];
  readonly #samples: ReadonlyMap<string, readonly LogSample[]>;
  readonly #secrets: Secrets;

  constructor(result: ChaosResult, samples: ReadonlyMap<string, readonly LogSample[]>, secrets: Secrets) {
    this.#startEpochMs = Date.parse(result.startedAt);
    this.#moments = momentsOf(result);
    this.#samples = samples;
    this.#secrets = secrets;
  }

  /** Ignores the logs of Steppe's own processes. */
  add(name: string, bytes: Buffer): void {
    const [samples, [, container] = []] = [this.#samples.get(name), COMPOSE_LOG.exec(name) ?? []];
    if (samples === undefined && container === undefined) return;
    let total = 0;
    let nearest: Ranked[] = [];
    for (const line of samples ? sampledLines(bytes, samples) : stampedLines(bytes, this.#startEpochMs)) {
      if (!(line.atMs >= 0 && line.end > line.start)) continue;
      total++;
      const distance = this.#moments.reduce((least, ms) => Math.min(least, Math.abs(ms - line.atMs)), Infinity);
      // A log can have more lines than the heap holds.
      if (nearest.push({ line, distance }) > 2 * LINES_MAX) nearest = nearestOf(nearest);
    }
    const lines = nearestOf(nearest)
      .sort((a, b) => a.line.start - b.line.start)
      .map(({ line }) => ({ atMs: line.atMs, text: this.#textOf(bytes.subarray(line.start, line.end)) }));
    const source = container === undefined ? name.replace(TASK_LOG, "$1 $3 $2") : `compose ${container}`;
    if (lines.length > 0) this.logs.push({ source, lines, total });
  }

  /** Redacts before it abridges, which could cut a token in two. */
  #textOf(line: Buffer): string {
    return abridge(redact(stripVTControlCharacters(decode(line)), this.#secrets)).trimEnd();
  }
}

function nearestOf(lines: Ranked[]): Ranked[] {
  return lines.sort((a, b) => a.distance - b.distance).slice(0, LINES_MAX);
}

/** The operations of the first witnesses, and the beginnings and ends of the faults around them. */
function momentsOf({ expectations, faults }: ChaosResult): number[] {
  const ofViolations = expectations
    .flatMap(({ violations }) => violations.slice(0, VIOLATIONS_MAX))
    .flatMap(({ atMs, endMs = atMs, witness }) => witness?.map((it) => it.endMs) ?? [atMs, endMs]);
  const ofFaults = faults.flatMap((it) => [effectMsOf(it), it.endMs ?? effectMsOf(it)]);
  if (ofViolations.length === 0) return ofFaults.length === 0 ? [0] : ofFaults;
  const [fromMs, toMs] = [Math.min(...ofViolations) - LEAD_MS, Math.max(...ofViolations)];
  return [...ofViolations, ...ofFaults.filter((ms) => ms >= fromMs && ms <= toMs)];
}

/** Lines after the last sample have no time, and are left out. */
function sampledLines(bytes: Buffer, samples: readonly LogSample[]): Generator<Line> {
  let next = 0;
  return mapLines(bytes, (start, end) => {
    while ((samples[next]?.bytes ?? Infinity) <= start) next++;
    return { atMs: samples[next]?.atMs ?? Number.NaN, start, end };
  });
}

function stampedLines(bytes: Buffer, startEpochMs: number): Generator<Line> {
  return mapLines(bytes, (start, end) => {
    const atMs = Date.parse(bytes.toString("latin1", start, start + TIMESTAMP_LENGTH - 1)) - startEpochMs;
    return { atMs, start: start + TIMESTAMP_LENGTH, end };
  });
}

function* mapLines(bytes: Buffer, toLine: (start: number, end: number) => Line): Generator<Line> {
  for (let start = 0, end = 0; start < bytes.length; start = end + 1) {
    end = bytes.indexOf(LF, start);
    if (end < 0) end = bytes.length;
    yield toLine(start, end);
  }
}
