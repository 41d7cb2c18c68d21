import type { AllocMetric, Evaluation, NodeScoreMeta } from "@steppe/api-client";
import { counted } from "@steppe/model/text";
import { type Column, tableOf } from "./print.ts";

const DOCKER_JOBS = "In a local cluster that was started with -docker, the docker driver requires -docker-jobs";

/** The reasons why a group's allocations could not be placed, one per line. */
function placementFailures(metric: AllocMetric): string[] {
  const entries = (map: Readonly<Record<string, number>> | null | undefined) => Object.entries(map ?? {});
  const nodes = (count: number) => counted(count, "node");
  return [
    ...(metric.NodesEvaluated === 0 ? ["No nodes were eligible for evaluation"] : []),
    ...entries(metric.NodesAvailable)
      .filter(([, count]) => count === 0)
      .map(([name]) => `No nodes are available in datacenter "${name}"`),
    ...entries(metric.ClassFiltered).map(([name, count]) => `Class "${name}": ${nodes(count)} excluded by filter`),
    ...entries(metric.ConstraintFiltered).map(
      ([name, count]) => `Constraint "${name}": ${nodes(count)} excluded by filter`,
    ),
    ...(metric.ConstraintFiltered?.["missing drivers"] ? [DOCKER_JOBS] : []),
    ...(metric.NodesExhausted > 0 ? [`Resources exhausted on ${nodes(metric.NodesExhausted)}`] : []),
    ...entries(metric.ClassExhausted).map(([name, count]) => `Class "${name}" exhausted on ${nodes(count)}`),
    ...entries(metric.DimensionExhausted).map(([name, count]) => `Dimension "${name}" exhausted on ${nodes(count)}`),
    ...(metric.QuotaExhausted ?? []).map((name) => `Quota limit hit "${name}"`),
  ];
}

/** Each group that could not be placed, with its reasons. */
export function failuresByGroup({ FailedTGAllocs }: Pick<Evaluation, "FailedTGAllocs">): string[] {
  return Object.entries(FailedTGAllocs ?? {}).flatMap(([group, metric]) => {
    const failed = metric.CoalescedFailures + 1;
    return [
      `Task Group "${group}" (failed to place ${counted(failed, "allocation")}):`,
      ...placementFailures(metric).map((reason) => `  * ${reason}`),
    ];
  });
}

/** An allocation's placement metrics: why nodes were excluded, and the scores of the remaining nodes. */
export function scores(metric: AllocMetric): string {
  const scored = metric.ScoreMetaData ?? [];
  const scorers = [...new Set(scored.flatMap(({ Scores }) => Object.keys(Scores ?? {})))].sort();
  const short = (score: number | undefined) => Number((score ?? 0).toPrecision(3));
  const table = tableOf(scored, [
    ["Node", (it) => it.NodeID],
    ...scorers.map((name): Column<NodeScoreMeta> => [name, (it) => short(it.Scores?.[name])]),
    ["final score", (it) => short(it.NormScore)],
  ]);
  return [...placementFailures(metric).map((reason) => `* ${reason}`), table].join("\n");
}
