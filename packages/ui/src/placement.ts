import type { AllocMetric } from "@steppe/api-client";
import { counted } from "@steppe/model/text";

/** Why the allocations of a group find no place, in sentences. */
export function placementWords(failure: AllocMetric): string[] {
  const { NodesEvaluated, NodesExhausted, NodesAvailable, ConstraintFiltered, ClassFiltered, DimensionExhausted } =
    failure;
  const nodes = (count: number) => counted(count, "node");
  const empty = Object.entries(NodesAvailable ?? {}).filter(([, count]) => count === 0);
  return [
    ...(NodesEvaluated === 0 ? ["No nodes were eligible for placement."] : []),
    ...empty.map(([datacenter]) => `No nodes are available in datacenter ${datacenter}.`),
    ...Object.entries(ClassFiltered ?? {}).map(([name, count]) => `Node class ${name} excluded ${nodes(count)}.`),
    ...Object.entries(ConstraintFiltered ?? {}).map(
      ([name, count]) => `Constraint "${name}" excluded ${nodes(count)}.`,
    ),
    ...Object.entries(DimensionExhausted ?? {}).map(
      ([name, count]) => `Resource "${name}" is exhausted on ${nodes(count)}.`,
    ),
    ...(NodesExhausted > 0 && Object.keys(DimensionExhausted ?? {}).length === 0
      ? [`Resources are exhausted on ${nodes(NodesExhausted)}.`]
      : []),
  ];
}
