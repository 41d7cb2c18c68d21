// Scaling policies are stored inside their jobs. A policy's ID is derived from its group, so it survives job updates.
import { compareText, deriveId } from "@steppe/model";
import type { Job, ScalingPolicy } from "@steppe/proto";
import type { Index, JobView, StateView } from "@steppe/state";
import { comparePrefix, type Sorted, SortedRows, within } from "./sorted-rows.ts";

/** The scaling policies whose IDs have a prefix, by ID. Includes those of stopped jobs. */
export function policiesOf(view: StateView, prefix: string): Sorted<ScalingPolicy> {
  return within(view.jobs.indexed(policyIndex).sorted, [({ ID }) => comparePrefix(ID, prefix)]);
}

const policyIndex = (jobs: Iterable<JobView>) => new PolicyIndex(jobs);

class PolicyIndex implements Index<JobView> {
  readonly sorted = new SortedRows<ScalingPolicy>([], comparePolicies);
  readonly #ofJob = new Map<JobView, ScalingPolicy[]>();

  constructor(jobs: Iterable<JobView>) {
    for (const job of jobs) this.add(job);
  }

  add(entry: JobView): void {
    const { job } = entry;
    if (!job.TaskGroups.some(({ Scaling }) => Scaling)) return;
    const policies = job.TaskGroups.flatMap(({ Name, Scaling }) => (Scaling ? policyOf(job, Name, Scaling) : []));
    this.#ofJob.set(entry, policies);
    for (const policy of policies) this.sorted.add(policy);
  }

  delete(entry: JobView): void {
    for (const policy of this.#ofJob.get(entry) ?? []) this.sorted.delete(policy);
    this.#ofJob.delete(entry);
  }
}

/** An ID is a hash, which two targets may share. */
function comparePolicies(a: ScalingPolicy, b: ScalingPolicy): number {
  if (a === b) return 0;
  return compareText(a.ID, b.ID) || compareText(JSON.stringify(a.Target), JSON.stringify(b.Target));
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
  const bytes = Buffer.from(target.join("\0"));
  for (let lane = 0; lane < 4; lane++) {
    let hash = 0x811c9dc5 ^ lane;
    for (const byte of bytes) hash = Math.imul(hash ^ byte, 0x01000193);
    view.setUint32(4 * lane, hash >>> 0);
  }
  return deriveId(seed, 0);
}
