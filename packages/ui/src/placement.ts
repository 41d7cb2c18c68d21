import type { AllocMetric } from "@steppe/api-client";

/** Why the allocations of a group find no place, in sentences. */
export function placementWords(failure: AllocMetric): string[] {
  const { NodesEvaluated, NodesExhausted, NodesAvailable, ConstraintFiltered, ClassFiltered, DimensionExhausted } =
    failure;
  const nodes = (count: number) => `${count} ${count === 1 ? "node" : "nodes"}`;
  const empty = Object.entries(NodesAvailable ?? {}).filter(([, count]) => count === 0);
  return [
    ...(NodesEvaluated === 0 ? ["No node was there to choose from."] : []),
    ...empty.map(([datacenter]) => `No node is available in datacenter ${datacenter}.`),
    ...Object.entries(ClassFiltered ?? {}).map(([name, count]) => `${nodes(count)} of class ${name} excluded.`),
    ...Object.entries(ConstraintFiltered ?? {}).map(([name, count]) => `${nodes(count)} excluded by: ${name}.`),
    ...Object.entries(DimensionExhausted ?? {}).map(([name, count]) => `${name} exhausted on ${nodes(count)}.`),
    ...(NodesExhausted > 0 && Object.keys(DimensionExhausted ?? {}).length === 0
      ? [`${nodes(NodesExhausted)} have no room left.`]
      : []),
  ];
}
