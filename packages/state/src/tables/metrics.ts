import type { AllocMetric } from "@steppe/proto";
import type { NodeTable } from "./nodes.ts";
import type { SharedParts } from "./shared-parts.ts";

/** Compacts a plan's metrics for storage. Their size matters in small jobs, where only a few allocations share them. */
export function compactMetrics(
  { nodes, parts }: { readonly nodes: NodeTable; readonly parts: SharedParts },
  metrics: AllocMetric | undefined,
): AllocMetric | undefined {
  if (metrics === undefined) return undefined;
  const ScoreMetaData = metrics.ScoreMetaData.map((it) => ({ ...it, NodeID: nodes.get(it.NodeID)?.ID ?? it.NodeID }));
  const kept = { ...metrics, ScoreMetaData };
  parts.ofMetrics(kept);
  return kept;
}
