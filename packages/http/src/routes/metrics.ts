import { type HttpReply, missingHeader, targetOf } from "@steppe/api";
import { knownRegions, SteppeError } from "@steppe/model";
import { QueryOptions } from "@steppe/proto";
import type { Gauge, MetricsSnapshot } from "../deps.ts";
import { dataOf, whole } from "../reply/chunks.ts";
import { metricsJson, PROMETHEUS_TYPE, prometheusText } from "../reply/metrics.ts";
import type { RouteRequest } from "../route.ts";
import { type AgentRoute, requires } from "./access.ts";
import { METRICS } from "./agent-shapes.ts";

/** A gauge table with more rows is streamed in chunks: 10,000 jobs have 70,000 gauges. */
const ROWS_AT_ONCE = 64;

/** Serves this agent's metrics or, with `?region=*`, the metrics of every region's leader. */
export const metricsRoute: AgentRoute = {
  route: "GET /v1/metrics",
  name: "agent.metrics",
  summary: "Read this agent's metrics",
  params: { format: "Set to `prometheus` for the Prometheus text format." },
  returns: { json: METRICS, textWith: { format: "prometheus" } },
  headers: ["Steppe-Missing-Regions"],
  // As in Nomad, an agent's own metrics need no token.
  async access(request) {
    if (request.params.region === "*") await requires("agent", "read")(request);
  },
  handle: async (request) =>
    request.params.region === "*" ? metricsOfAll(request) : formatted(request, await request.deps.agent.metrics()),
};

function formatted({ params }: RouteRequest, snapshot: MetricsSnapshot): HttpReply {
  const isText = params.format === "prometheus";
  const chunks = isText ? prometheusText(snapshot) : metricsJson(snapshot);
  const body = snapshot.Table.Rows.length > ROWS_AT_ONCE ? chunks : [...chunks].join("");
  return isText ? { type: PROMETHEUS_TYPE, body } : { body };
}

/**
 * Labels each metric with its region. Regions that did not answer are named in a header, and also in a gauge, for
 * scrapers that ignore headers.
 */
async function metricsOfAll(request: RouteRequest): Promise<HttpReply> {
  const { deps } = request;
  await deps.learnMembers(request);
  const known = knownRegions(deps.members());
  const regions = [...new Set([deps.region, ...known])].sort();
  const asked = await Promise.allSettled(regions.map((region) => metricsOf(request, region)));
  const found = asked.map((result) => {
    if (result.status === "fulfilled") return result.value;
    if (result.reason instanceof SteppeError) return undefined;
    throw result.reason;
  });
  const missing = regions.filter((_, i) => found[i] === undefined);
  const answered = regions.map(
    (region, i): Gauge => ({ Name: "steppe.region.answered", Labels: { region }, Value: found[i] ? 1 : 0 }),
  );
  const all = found.flatMap((it) => it ?? []);
  const merged = {
    Timestamp: all[0]?.Timestamp ?? "",
    Gauges: [...answered, ...all.flatMap(({ Gauges }) => Gauges)],
    Table: { Names: [], Rows: [] },
    Points: [],
    Counters: all.flatMap(({ Counters }) => Counters),
    Samples: all.flatMap(({ Samples }) => Samples),
  };
  return { ...formatted(request, merged), headers: missingHeader(missing) };
}

async function metricsOf(request: RouteRequest, region: string): Promise<MetricsSnapshot> {
  const Query = QueryOptions.create({ ...targetOf(request), Region: region });
  const message = { Query, Server: "leader", Method: "agent.metrics", Arguments: "", Local: false };
  const answer = await whole(dataOf(request.deps.services.serverCalls.open(message, request)));
  request.deps.heap?.checkMessage("response", answer.length);
  const { Gauges, Table, Counters, Samples, ...rest } = JSON.parse(answer.toString()) as MetricsSnapshot;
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
