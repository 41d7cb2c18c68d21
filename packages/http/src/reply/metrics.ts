// What /v1/metrics tells, as JSON and in Prometheus' text format.

import type { Sampled } from "@steppe/server";
import type { GaugeTable, MetricsSnapshot } from "../deps.ts";

/** How many rows of a table are written in one piece. */
const JSON_ROWS = 64;

/** A snapshot as the API tells it, in pieces. */
export function* metricsJson({
  Timestamp,
  Gauges,
  Table,
  Points,
  Counters,
  Samples,
}: MetricsSnapshot): Generator<string, void> {
  const gauges = JSON.stringify(Gauges).slice(1, -1);
  yield `{"Timestamp":${JSON.stringify(Timestamp)},"Gauges":[${gauges}`;
  yield* tableJson(Table, gauges !== "");
  const rest = { Points, Counters: Counters.map(shownSample), Samples: Samples.map(shownSample) };
  yield `],${JSON.stringify(rest).slice(1)}`;
}

/** `isBehind`: other gauges stand before these. */
function* tableJson({ Names, Rows }: GaugeTable, isBehind: boolean): Generator<string, void> {
  const names = Names.map((name) => JSON.stringify(name));
  for (let from = 0; from < Rows.length; from += JSON_ROWS) {
    const gauges = Rows.slice(from, from + JSON_ROWS).flatMap(({ Labels, Values }) => {
      const labels = JSON.stringify(Labels);
      return names.map((name, i) => `{"Name":${name},"Labels":${labels},"Value":${Values[i]}}`);
    });
    yield `${from > 0 || isBehind ? "," : ""}${gauges.join(",")}`;
  }
}

/** The API shows less than Prometheus is told. */
function shownSample({ total, quantiles, ...shown }: Sampled): Omit<Sampled, "total" | "quantiles"> {
  return shown;
}

type Labels = Readonly<Record<string, string>>;

/** How many rows of a table are written in one piece. */
const TEXT_ROWS = 512;

/**
 * A snapshot in Prometheus' text format, version 0.0.4, in pieces. Counters and samples count from when the process
 * began.
 */
export function* prometheusText({ Gauges, Table, Counters, Samples }: MetricsSnapshot): Generator<string, void> {
  const families = new Map<string, string[]>();
  const add = (name: string, type: string, shown: string, ...lines: readonly string[]) => {
    const family = families.get(name) ?? [headOf(name, type, shown)];
    families.set(name, family);
    family.push(...lines);
  };
  for (const { Name, Labels, Value } of Gauges) {
    const name = metricName(Name);
    add(name, "gauge", Name, `${name}${labelText(Labels)} ${Value}`);
  }
  for (const { Name, Labels, Sum, total } of Counters) {
    const name = metricName(Name);
    add(name, "counter", Name, `${name}${labelText(Labels)} ${total?.sum ?? Sum}`);
  }
  for (const { Name, Labels, Sum, Count, total = { sum: Sum, count: Count }, quantiles = [] } of Samples) {
    const name = metricName(Name);
    const parts = quantiles.map(
      ([part, value]) => `${name}${labelText({ ...Labels, quantile: String(part) })} ${value}`,
    );
    const labels = labelText(Labels);
    add(name, "summary", Name, ...parts, `${name}_sum${labels} ${total.sum}`, `${name}_count${labels} ${total.count}`);
  }
  yield [...families.values()].map((lines) => `${lines.join("\n")}\n`).join("");
  yield* tableText(Table);
}

/** Name by name, as all that has one name has to stand together. */
function* tableText({ Names, Rows }: GaugeTable): Generator<string, void> {
  // By row: each name has the same ones.
  const labels: string[] = [];
  for (const [column, Name] of Names.entries()) {
    const name = metricName(Name);
    for (let from = 0; from < Rows.length; from += TEXT_ROWS) {
      let text = from === 0 ? `${headOf(name, "gauge", Name)}\n` : "";
      for (const [i, { Labels, Values }] of Rows.slice(from, from + TEXT_ROWS).entries()) {
        labels[from + i] ??= labelText(Labels);
        text += `${name}${labels[from + i]} ${Values[column]}\n`;
      }
      yield text;
    }
  }
}

/** As Nomad's: the name that the API has for it. */
function headOf(name: string, type: string, shown: string): string {
  return `# HELP ${name} ${shown}\n# TYPE ${name} ${type}`;
}

function metricName(name: string): string {
  return name.replace(/[^a-zA-Z0-9_:]/g, "_").replace(/^(\d)/, "_$1");
}

function labelText(labels: Labels): string {
  const pairs = Object.entries(labels).map(([name, value]) => `${name.replace(/\W/g, "_")}="${escaped(value)}"`);
  return pairs.length === 0 ? "" : `{${pairs.join(",")}}`;
}

function escaped(value: string): string {
  return value.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n");
}
