// A scaling policy is no object of its own; its ID follows from its group, so that it stays while the job changes.
import { deriveId } from "@steppe/model";
import type { Job, ScalingPolicy } from "@steppe/proto";
import type { StateView } from "@steppe/state";

/** Of all jobs, those stopped included. */
export function* policiesOf(view: StateView): Generator<ScalingPolicy> {
  for (const { job } of view.jobs.byKey.values()) {
    for (const group of job.TaskGroups) {
      if (group.Scaling !== undefined) yield policyOf(job, group.Name, group.Scaling);
    }
  }
}

/** A stopped job is not to be scaled. */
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

/** Four lanes of FNV-1a, mixed as every other id is. */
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
