// Formats /v1/metrics as JSON and in Prometheus' text format.

import type { Sampled } from "@steppe/server";
import type { GaugeTable, MetricsSnapshot } from "../deps.ts";

/** Gauge table rows per chunk of JSON. */
const JSON_ROWS = 64;

/** Serializes the metrics as JSON, in chunks. */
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

/** `isBehind`: other gauges precede the table in the array, so a leading comma is needed. */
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

/** Drops the fields that only the Prometheus format includes. */
function shownSample({ total, quantiles, ...shown }: Sampled): Omit<Sampled, "total" | "quantiles"> {
  return shown;
}

type Labels = Readonly<Record<string, string>>;

/** Gauge table rows per chunk of Prometheus text. */
const TEXT_ROWS = 512;

export const PROMETHEUS_TYPE = "text/plain; version=0.0.4; charset=utf-8";

/** Serializes the metrics as Prometheus text 0.0.4, in chunks. Counters and samples are totals since startup. */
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

/** Writes the table column by column, because Prometheus requires all lines of a metric to be adjacent. */
function* tableText({ Names, Rows }: GaugeTable): Generator<string, void> {
  // Caches each row's label text, which is the same in every column.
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

/** As in Nomad, the HELP text is the metric's name in the JSON format (`shown`). */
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
