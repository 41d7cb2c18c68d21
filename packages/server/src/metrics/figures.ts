// The counters and timers of one process. Each reports its last complete interval, as Nomad's API does, and its totals
// since the process started, for Prometheus. Memory is bounded: each name has only a few label sets.

import { type Clock, own } from "@steppe/model";

type Labels = Readonly<Record<string, string>>;

/** The aggregation interval, the same as Nomad's. */
const INTERVAL_MS = 10_000;
/** Beyond this many series, new label sets are merged into an unlabeled series. Labels must not come from requests. */
const SERIES_MAX = 2_000;
/** Histogram buckets per doubling. Bucket bounds differ by a factor of 2^(1/4), so quantiles are accurate to 20%. */
const STEPS = 4;
const BUCKETS = 40 * STEPS;
/** The upper bound of the first histogram bucket, in milliseconds. */
const SMALLEST = 0.001;
const QUANTILES = [0.5, 0.9, 0.99] as const;

/** A handle to one counter or timer with fixed labels, which spares hot paths the lookup by name. */
export interface Figure {
  /** Equivalent to `Meter.count` for a counter, and to `Meter.sample` for a timer. */
  add(value: number): void;
}

/** The interface through which components record metrics. */
export interface Meter {
  counter(name: string, labels?: Labels): Figure;
  timer(name: string, labels?: Labels): Figure;
  /** Increments a counter by `times`, which defaults to 1. */
  count(name: string, labels?: Labels, times?: number): void;
  /** Records a duration in a timer. */
  sample(name: string, ms: number, labels?: Labels): void;
}

/** A meter that discards everything, for components that run without metrics. */
export const NO_METER: Meter = {
  counter: () => NO_FIGURE,
  timer: () => NO_FIGURE,
  count: () => undefined,
  sample: () => undefined,
};

const NO_FIGURE: Figure = { add: () => undefined };

export class Figures implements Meter {
  readonly #clock: Clock;
  readonly #counters: Map<string, Series> = new Map();
  readonly #samples: Map<string, Series> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  counter(name: string, labels: Labels = {}): Figure {
    return this.#figure(this.#counters, name, labels);
  }

  timer(name: string, labels: Labels = {}): Figure {
    return this.#figure(this.#samples, name, labels);
  }

  /** Creates the series lazily, so that a metric is not reported before it has a value. */
  #figure(all: Map<string, Series>, name: string, labels: Labels): Figure {
    let series: Series | undefined;
    return {
      add: (value) => {
        series ??= seriesOf(all, name, labels);
        series.add(value, this.#clock.monotonicMs());
      },
    };
  }

  count(name: string, labels: Labels = {}, times = 1): void {
    seriesOf(this.#counters, name, labels).add(times, this.#clock.monotonicMs());
  }

  sample(name: string, ms: number, labels: Labels = {}): void {
    seriesOf(this.#samples, name, labels).add(ms, this.#clock.monotonicMs());
  }

  counters(labels: Labels): Sampled[] {
    return this.#summaries(this.#counters, labels);
  }

  samples(labels: Labels): Sampled[] {
    return this.#summaries(this.#samples, labels);
  }

  #summaries(all: ReadonlyMap<string, Series>, labels: Labels): Sampled[] {
    const nowMs = this.#clock.monotonicMs();
    return [...all.values()].map((series) => series.summary(labels, nowMs));
  }
}

/** Runs `work` and records its duration, even if it fails. Returns the original promise, so callers are not delayed. */
export function timed<T>(timer: Figure, clock: Clock, work: () => Promise<T>): Promise<T> {
  const beganMs = clock.monotonicMs();
  const done = work();
  const report = () => timer.add(clock.monotonicMs() - beganMs);
  done.then(report, report);
  return done;
}

function seriesOf(all: Map<string, Series>, name: string, labels: Labels): Series {
  const key = keyOf(name, labels);
  let series = all.get(key);
  if (series === undefined) {
    const isFull = all.size >= SERIES_MAX;
    series = (isFull ? all.get(name) : undefined) ?? new Series(name, isFull ? {} : labels);
    all.set(isFull ? name : key, series);
  }
  return series;
}

function keyOf(name: string, labels: Labels): string {
  let key = name;
  for (const label in labels) key += `\0${label}\0${own(labels, label)}`;
  return key;
}

class Interval {
  count = 0;
  sum = 0;
  squares = 0;
  min = Number.POSITIVE_INFINITY;
  max = Number.NEGATIVE_INFINITY;
}

class Series {
  readonly #name: string;
  readonly #labels: Labels;
  readonly #buckets: Uint32Array = new Uint32Array(BUCKETS);
  #total = { count: 0, sum: 0 };
  /** The sequence number of the current interval, counted from the start of the process. */
  #at = 0;
  #now = new Interval();
  #last = new Interval();

  constructor(name: string, labels: Labels) {
    this.#name = name;
    this.#labels = labels;
  }

  add(value: number, nowMs: number): void {
    this.#turn(nowMs);
    const now = this.#now;
    now.count += 1;
    now.sum += value;
    now.squares += value * value;
    now.min = Math.min(now.min, value);
    now.max = Math.max(now.max, value);
    this.#total.count += 1;
    this.#total.sum += value;
    const bucket = bucketOf(value);
    this.#buckets[bucket] = (this.#buckets[bucket] ?? 0) + 1;
  }

  summary(more: Labels, nowMs: number): Sampled {
    this.#turn(nowMs);
    // Report the current, partial interval if the last complete interval has no values.
    const it = this.#at === Math.floor(nowMs / INTERVAL_MS) && this.#last.count === 0 ? this.#now : this.#last;
    const { count, sum, squares } = it;
    const mean = count === 0 ? 0 : sum / count;
    const variance = count < 2 ? 0 : Math.max(0, (squares - count * mean * mean) / (count - 1));
    return {
      Name: this.#name,
      Labels: { ...more, ...this.#labels },
      Count: count,
      Sum: sum,
      Min: count === 0 ? 0 : it.min,
      Max: count === 0 ? 0 : it.max,
      Mean: mean,
      Stddev: Math.sqrt(variance),
      Rate: sum / (INTERVAL_MS / 1000),
      total: { ...this.#total },
      quantiles: QUANTILES.map((part) => [part, this.#quantile(part)] as const),
    };
  }

  #turn(nowMs: number): void {
    const at = Math.floor(nowMs / INTERVAL_MS);
    if (at === this.#at) return;
    this.#last = at === this.#at + 1 ? this.#now : new Interval();
    this.#now = new Interval();
    this.#at = at;
  }

  #quantile(part: number): number {
    let left = Math.ceil(this.#total.count * part);
    for (const [i, count] of this.#buckets.entries()) {
      left -= count;
      if (left <= 0) return i === 0 ? 0 : SMALLEST * 2 ** (i / STEPS);
    }
    return SMALLEST * 2 ** (BUCKETS / STEPS);
  }
}

function bucketOf(value: number): number {
  if (value <= SMALLEST) return 0;
  return Math.min(BUCKETS - 1, Math.ceil(Math.log2(value / SMALLEST) * STEPS));
}

export interface Sampled {
  readonly Name: string;
  readonly Labels: Readonly<Record<string, string>>;
  readonly Count: number;
  readonly Sum: number;
  readonly Min: number;
  readonly Max: number;
  readonly Mean: number;
  readonly Stddev: number;
  readonly Rate: number;
  /** Totals since the process started. Omitted from the JSON response. */
  readonly total?: { readonly count: number; readonly sum: number };
  /** Pairs of a quantile, such as 0.99, and its value. Omitted from the JSON response. */
  readonly quantiles?: readonly (readonly [number, number])[];
}
