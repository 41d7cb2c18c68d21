import type { AllocMetric } from "@steppe/api-client";
import { counted } from "@steppe/model/text";

/** How many nodes each check of the scheduler ruled out, in sentences. They follow the cause, which has the names. */
export function placementWords(failure: AllocMetric): string[] {
  const { NodesExhausted, ConstraintFiltered, ClassFiltered, DimensionExhausted } = failure;
  const nodes = (count: number) => counted(count, "node");
  const filter = (name: string) => (name.startsWith("missing ") ? `M${name.slice(1)}` : `Constraint "${name}"`);
  return [
    ...Object.entries(ClassFiltered ?? {}).map(([name, count]) => `Node class ${name} excluded ${nodes(count)}.`),
    ...Object.entries(ConstraintFiltered ?? {}).map(([name, count]) => `${filter(name)} excluded ${nodes(count)}.`),
    ...Object.entries(DimensionExhausted ?? {}).map(
      ([name, count]) => `Resource "${name}" is exhausted on ${nodes(count)}.`,
    ),
    ...(NodesExhausted > 0 && Object.keys(DimensionExhausted ?? {}).length === 0
      ? [`Resources are exhausted on ${nodes(NodesExhausted)}.`]
      : []),
  ];
}
