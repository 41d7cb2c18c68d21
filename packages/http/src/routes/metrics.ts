import { missingHeader, Payload, targetOf } from "@steppe/api";
import { type Call, knownRegions, SteppeError } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import type { HttpExchange } from "../http-exchange.ts";
import type { Gauge, MetricsSnapshot } from "../needs.ts";
import { metricsJson, prometheusText } from "../reply/metrics.ts";

/** More gauges of jobs go out in pieces: ten thousand jobs have 70,000. */
const ROWS_AT_ONCE = 64;

/** Of this agent; with `?region=*` of the leader of each region. */
export async function metrics(exchange: HttpExchange): Promise<void> {
  const isOfAll = exchange.params.region === "*";
  const snapshot = isOfAll ? await metricsOfAll(exchange) : exchange.needs.agent.metrics();
  const isText = exchange.params.format === "prometheus";
  const type = isText ? "text/plain; version=0.0.4; charset=utf-8" : "application/json";
  const pieces = isText ? prometheusText(snapshot) : metricsJson(snapshot);
  if (snapshot.Table.Rows.length > ROWS_AT_ONCE && !exchange.isPretty) return exchange.inPieces(type, pieces);
  const text = [...pieces].join("");
  return isText ? exchange.send(200, type, new Payload(text)) : exchange.json(text);
}

/** Each figure has its region as a label. One that is missing is told as a figure too, for those who see no headers. */
async function metricsOfAll(exchange: HttpExchange): Promise<MetricsSnapshot> {
  const { needs } = exchange;
  await needs.learnMembers(exchange);
  const known = knownRegions(needs.members());
  const regions = [...new Set([needs.region, ...known])].sort();
  const asked = await Promise.allSettled(regions.map((region) => metricsOf(exchange, region)));
  const found = asked.map((result) => {
    if (result.status === "fulfilled") return result.value;
    if (result.reason instanceof SteppeError) return undefined;
    throw result.reason;
  });
  const missing = regions.filter((_, i) => found[i] === undefined);
  if (missing.length > 0) for (const header of Object.entries(missingHeader(missing))) exchange.header(...header);
  const answered = regions.map(
    (region, i): Gauge => ({ Name: "steppe.region.answered", Labels: { region }, Value: found[i] ? 1 : 0 }),
  );
  const all = found.flatMap((it) => it ?? []);
  return {
    Timestamp: all[0]?.Timestamp ?? "",
    Gauges: [...answered, ...all.flatMap(({ Gauges }) => Gauges)],
    Table: { Names: [], Rows: [] },
    Points: [],
    Counters: all.flatMap(({ Counters }) => Counters),
    Samples: all.flatMap(({ Samples }) => Samples),
  };
}

async function metricsOf(exchange: HttpExchange, region: string): Promise<MetricsSnapshot> {
  const Query = QueryOptions.create({ ...targetOf(exchange), Region: region });
  const call: Call = { signal: exchange.signal, timeoutMs: exchange.timeoutMs };
  const request = { Query, Server: "leader", Method: "agent.metrics", Arguments: "", Local: false };
  const pieces: Uint8Array[] = [];
  for await (const { Data } of exchange.services(Query).serverCalls.open(request, call)) pieces.push(Data);
  const { Gauges, Table, Counters, Samples, ...rest } = JSON.parse(Buffer.concat(pieces).toString()) as MetricsSnapshot;
  const placed = <T extends { readonly Labels: Gauge["Labels"] }>(it: T): T => ({
    ...it,
    Labels: { region, ...it.Labels },
  });
  const ofJobs = Table.Rows.flatMap(({ Labels, Values }) =>
    Values.map((Value, i): Gauge => ({ Name: Table.Names[i] ?? "", Labels, Value })),
  );
  return {
    ...rest,
    Table,
    Gauges: [...Gauges, ...ofJobs].map(placed),
    Counters: Counters.map(placed),
    Samples: Samples.map(placed),
  };
}
