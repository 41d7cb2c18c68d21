// Judges the times of the everyday operations.
import { figure, median, type Table } from "../scenario.ts";
import type { Timing } from "./operation.ts";

/** An operation is behind if it takes a quarter longer, and also 2 ms longer. */
const isBehind = (ms: number, limitMs: number): boolean => ms > limitMs * 1.25 && ms > limitMs + 2;

export interface Row {
  readonly title: string;
  readonly jobs: number;
  /** Nomad has the operation too. */
  readonly isShared: boolean;
  /** Nomad's is first, if there is one. The one to judge is last. */
  readonly timings: Timing[] | Error;
}

interface Compared {
  readonly title: string;
  readonly jobs: number;
  readonly nomad: Timing;
  readonly ours: readonly Timing[];
  readonly isShared: boolean;
}

const isRoute = (title: string): boolean => /^[A-Z]/.test(title);

/** The operation of Nomad that stands in for one that it lacks. */
function baselineOf(title: string): string {
  if (!isRoute(title)) return "job status, running";
  return title.startsWith("GET") ? "GET /v1/job/{id}/allocations" : "PUT /v1/var/{id}";
}

export function tablesOf(names: readonly string[], rows: readonly Row[]): Table[] {
  const nomadOf = (title: string, jobs: number) => {
    const timings = rows.find((it) => it.title === title && it.jobs === jobs)?.timings;
    return Array.isArray(timings) ? timings[0] : undefined;
  };
  const compared = rows.flatMap(({ title, jobs, isShared, timings }): Compared[] => {
    const nomad = nomadOf(isShared ? title : baselineOf(title), jobs);
    if (timings instanceof Error || nomad === undefined) return [];
    return [{ title, jobs, isShared, nomad, ours: timings.slice(isShared ? 1 : 0) }];
  });
  const shared = compared.filter(({ isShared }) => isShared);
  const behind = shared.filter(({ nomad, ours }) => isBehind((ours.at(-1) as Timing).medianMs, nomad.medianMs));
  const tables: Table[] = [
    times("Everyday operations", names, shared),
    times(
      "What only Steppe has, beside Nomad's read of a job's allocations, write of a variable, or `job status`",
      names,
      compared.filter(({ isShared }) => !isShared),
    ),
    times("Behind Nomad by a quarter and 2 ms", names, behind),
    growth(compared),
    summary(names, shared),
    {
      title: "Operations that failed",
      columns: ["operation", "jobs", "error"],
      rows: rows.flatMap(({ title, jobs, timings }) =>
        timings instanceof Error ? [[title, figure(jobs), timings.message.trim()]] : [],
      ),
      hasFailed: true,
    },
  ];
  return tables.filter(({ rows }) => rows.length > 0);
}

function times(title: string, names: readonly string[], rows: readonly Compared[]): Table {
  const ratio = ({ nomad, ours }: Compared) => (ours.at(-1) as Timing).medianMs / nomad.medianMs;
  const cell = ({ medianMs, firstMs }: Timing) => `${figure(medianMs)} (${figure(firstMs)})`;
  return {
    title: `${title}: the median ms, and the first call's`,
    columns: ["operation", "jobs", ...names, "Steppe ÷ Nomad"],
    rows: rows
      .toSorted((a, b) => ratio(b) - ratio(a))
      .map((it) => [it.title, figure(it.jobs), cell(it.nomad), ...it.ours.map(cell), figure(ratio(it))]),
  };
}

function growth(rows: readonly Compared[]): Table {
  const grown = rows.flatMap(({ title, jobs, ours }) => {
    const smaller = rows.find((it) => it.title === title && it.jobs * 10 === jobs)?.ours.at(-1);
    const larger = ours.at(-1) as Timing;
    if (smaller === undefined) return [];
    const answer = Math.max(1, larger.bytes / (smaller.bytes || 1));
    if (!isBehind(larger.medianMs, smaller.medianMs * answer)) return [];
    return [[title, ...[jobs, smaller.medianMs, larger.medianMs, answer].map(figure)]];
  });
  return {
    title: "Times that grow faster than their answers, by a quarter and 2 ms",
    columns: ["operation", "jobs", "ms with a tenth of the jobs", "ms", "growth of the answer"],
    rows: grown,
  };
}

function summary([, ...names]: readonly string[], rows: readonly Compared[]): Table {
  const parts = Map.groupBy(rows, (it) => `${isRoute(it.title) ? "routes" : "commands"}, ${figure(it.jobs)} jobs`);
  const cells = (part: readonly Compared[], n: number) => {
    const pairs = part.map(({ nomad, ours }) => [nomad, ours[n] as Timing] as const);
    const ratio = (time: "medianMs" | "firstMs") => median(pairs.map(([nomad, our]) => our[time] / nomad[time])).median;
    const behind = pairs.filter(([nomad, our]) => isBehind(our.medianMs, nomad.medianMs));
    return [ratio("medianMs"), ratio("firstMs"), behind.length].map(figure);
  };
  return {
    title: "Median ratios to Nomad's time",
    columns: ["what", "operations", ...names.flatMap((it) => [it, `${it}, first calls`, `${it}, behind`])],
    rows: [...parts, ["all", rows] as const].map(([what, part]) => [
      what,
      figure(part.length),
      ...names.flatMap((_, n) => cells(part, n)),
    ]),
  };
}
