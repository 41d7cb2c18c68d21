// The text of docs/reference/metrics.md, from the list of metrics. A test compares the two.
import { type Metric, SECTIONS, type Section } from "./metrics-list.ts";

const INTRO = `# Metrics

Every server and node agent serves its own metrics at \`/v1/metrics\` on its HTTP port. No token is
required. A [worker process](#worker-processes) does so if it is given a port.
[Operations](../operating/operations.md#what-to-alert-on) suggests alerts.

| request | response |
| --- | --- |
| \`GET /v1/metrics\`, or \`steppe operator metrics\` | JSON, in Nomad's format |
| \`GET /v1/metrics?format=prometheus\` | Prometheus text. Each \`.\` in a name becomes \`_\`, as in \`steppe_log_applied_index\` |
| either with \`region=*\` | the metrics of each region's leader, with the added label \`region\` |

\`\`\`yaml
scrape_configs:
  - job_name: steppe
    metrics_path: /v1/metrics
    params: { format: [prometheus] }
    static_configs:
      - targets: ["10.0.0.1:4646", "10.0.0.2:4646", "10.0.0.3:4646"]
\`\`\`

\`deploy/monitoring\` has a Prometheus configuration and a Grafana dashboard. Steppe does not push metrics to StatsD,
Datadog or Circonus.

Names that begin with \`nomad.\` follow Nomad's names and labels, so that its dashboards and the autoscaler's queries find
them. A Nomad metric that is not listed here does not exist. Every metric has the label \`host\`, the agent's name. In the
names below, \`TYPE\` is \`service\`, \`batch\`, \`system\` or \`sysbatch\`.

| type | in JSON | in Prometheus text |
| --- | --- | --- |
| gauge | under \`Gauges\`: the value at the time of the request | a gauge |
| counter | under \`Counters\`: statistics of the last 10 s interval | a counter, since the process started |
| timer | under \`Samples\`: statistics of the last 10 s interval | a summary with \`_sum\`, \`_count\` and the quantiles 0.5, 0.9 and 0.99 |

A counter or timer appears only after its first event. Quantiles cover the whole life of the process and are accurate to
about 20%; for recent latency, divide the rate of \`_sum\` by the rate of \`_count\`.

This page is generated from \`tools/docs/metrics-list.ts\` by \`npm run docs\`.
`;

const WORKERS = `## Worker processes

\`steppe worker -http-port PORT\`, or \`worker { http_port = PORT }\`, serves \`/v1/metrics\` in both formats, and no other route.
The port follows \`bind_addr\`, \`addresses.http\`, \`tls.http\` and \`tls.verify_https_client\`. \`region=*\` has no effect.

| from | a worker process has |
| --- | --- |
| [Every agent](#every-agent) | the \`runtime\` and \`certificate\` metrics |
| [Log and leadership](#log-and-leadership) | the counters and timers, \`steppe.log.applied_index\` and \`steppe.log.silence_ms\` |
| [Scheduling](#scheduling) | all |
`;

export function metricsPage(): string {
  return [INTRO, ...SECTIONS.map(section), WORKERS].join("\n");
}

function section({ title, intro, labels, metrics }: Section): string {
  const common = labels === undefined ? [] : [`Labels of all: ${quoted(labels)}.`, ""];
  const hasLabels = metrics.some((metric) => metric.labels.length > 0);
  const row = (name: string, type: string, unit: string, own: string, meaning: string) =>
    `| ${[name, type, unit, ...(hasLabels ? [own] : []), meaning].join(" | ")} |`;
  const rowOf = (it: Metric) => row(`\`${it.name}\``, it.type, it.unit, quoted(it.labels), it.meaning);
  const head = [row("name", "type", "unit", "labels", "meaning"), row("---", "---", "---", "---", "---")];
  return [`## ${title}`, "", intro, "", ...common, ...head, ...metrics.map(rowOf), ""].join("\n");
}

function quoted(labels: readonly string[]): string {
  return labels.map((label) => `\`${label}\``).join(", ");
}
