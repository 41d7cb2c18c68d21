import { readInChunks, readSnapshotFile, type SnapshotMeta } from "@steppe/log";
import { createFiles } from "@steppe/runtime";
import { decodeSnapshotChunks } from "../compaction/snapshot-state.ts";

export interface InspectedSnapshot {
  readonly about: SnapshotMeta;
  readonly bytes: number;
  /** The number of objects of each kind, such as jobs and nodes. */
  readonly counts: Readonly<Record<string, number>>;
}

/** Reads a snapshot file to its end. Rejects when it is damaged. */
export async function inspectSnapshot(path: string): Promise<InspectedSnapshot> {
  const files = createFiles();
  const { about, records } = await readSnapshotFile(readInChunks(files, path));
  const { jobs, nodes, allocations, evaluations, deployments, outcomes } = await decodeSnapshotChunks(records);
  return {
    about,
    bytes: (await files.size(path)) ?? 0,
    counts: {
      jobs: jobs.byKey.size,
      nodes: nodes.size,
      allocations: allocations.byId.size,
      evaluations: evaluations.byId.size,
      deployments: deployments.byId.size,
      "remembered requests": outcomes.size,
    },
  };
}
