// Quick updates, and a node agent that is killed. `agent-restarts.release.test.ts` has all phases.
// Catches: two versions at once, a lost sticky disk, a stop or a restart that the returning agent has forgotten.
import { describe, test } from "vitest";
import { PHASES, testPhases } from "./agent-restarts.ts";
import { caughtUp, expectHandover, ScriptedJob, updateQuickly, useCluster } from "./scripted-job.ts";

const cluster = useCluster({ clients: 2, acl: true });

test.each([
  ["one node", [1, 1, 1]],
  ["two nodes", [1, 2, 1, 1, 2]],
])("quick updates on %s run one version at a time, and keep the disk", async (_, nodes) => {
  const job = new ScriptedJob(cluster(), `chain-${nodes.join("")}`);
  const last = await updateQuickly(job, nodes);
  await Promise.all([...new Set(nodes)].map((node) => caughtUp(cluster(), node)));
  await expectHandover(job, last);
});

describe("a killed node agent returns without servers", () => {
  const phases = PHASES.filter(({ isInGate }) => isInGate);
  testPhases(phases, cluster, false);
});
