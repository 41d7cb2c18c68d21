// Scaling policies are stored inside their jobs. A policy's ID is derived from its group, so it survives job updates.
import { deriveId } from "@steppe/model";
import type { Job, ScalingPolicy } from "@steppe/proto";
import type { StateView } from "@steppe/state";

/** The scaling policies of all jobs, including stopped jobs. */
export function* policiesOf(view: StateView): Generator<ScalingPolicy> {
  for (const { job } of view.jobs.byKey.values()) {
    for (const group of job.TaskGroups) {
      if (group.Scaling !== undefined) yield policyOf(job, group.Name, group.Scaling);
    }
  }
}

/** A group's policy as the API shows it. A stopped job's policies are disabled, so that the job is not scaled. */
export function policyOf(job: Job, Group: string, scaling: ScalingPolicy): ScalingPolicy {
  const { Namespace, ID: Job } = job;
  return {
    ...scaling,
    ID: policyId([Namespace, Job, Group]),
    Namespace,
    Type: scaling.Type || "horizontal",
    Target: { Namespace, Job, Group },
    Min: scaling.Min ?? job.TaskGroups.find(({ Name }) => Name === Group)?.Count ?? 1,
    Enabled: !job.Stop && scaling.Enabled !== false,
    CreateIndex: job.CreateIndex,
    ModifyIndex: job.JobModifyIndex,
  };
}

/** Hashes the target with four FNV-1a lanes into a 16-byte seed, and derives an ID from it like any other ID. */
function policyId(target: readonly string[]): string {
  const seed = new Uint8Array(16);
  const view = new DataView(seed.buffer);
  for (let lane = 0; lane < 4; lane++) {
    let hash = 0x811c9dc5 ^ lane;
    for (const byte of new TextEncoder().encode(target.join("\0"))) hash = Math.imul(hash ^ byte, 0x01000193);
    view.setUint32(4 * lane, hash >>> 0);
  }
  return deriveId(seed, 0);
}
