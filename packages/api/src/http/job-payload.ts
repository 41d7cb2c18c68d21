import { toJson } from "@steppe/model";
import type { Allocation, Job } from "@steppe/proto";
import { policyOf } from "../lists/scaling-policies.ts";
import { weakly } from "../weakly.ts";
import { Payload } from "./payload.ts";

/**
 * Each job's JSON, cached by object identity: the state replaces a job's object whenever the job changes. The JSON is
 * held weakly, or reading every job would leave a second copy of them all.
 */
const payloads = new WeakMap<Job, () => Payload>();

export function jobPayload(job: Job): Payload {
  let payload = payloads.get(job);
  if (payload === undefined) {
    payload = weakly(() => new Payload(jobJson(job)));
    payloads.set(job, payload);
  }
  return payload();
}

function jobJson(job: Job): string {
  return toJson("Job", shownJob(job));
}

/** The job as clients see it: without Consul and Vault tokens, and with its scaling policies' IDs and indexes. */
export function shownJob(job: Job): Job {
  const { ConsulToken, VaultToken, SubmittedBy, TaskGroups: groups } = job;
  if (ConsulToken + VaultToken + SubmittedBy === "" && !groups.some(({ Scaling }) => Scaling)) return job;
  const TaskGroups = groups.map((group) => {
    if (group.Scaling === undefined) return group;
    const { ID, CreateIndex, ModifyIndex } = policyOf(job, group.Name, group.Scaling);
    return { ...group, Scaling: { ...group.Scaling, ID, CreateIndex, ModifyIndex } };
  });
  return { ...job, ConsulToken: "", VaultToken: "", NomadTokenID: SubmittedBy || job.NomadTokenID, TaskGroups };
}

export function allocationJson(allocation: Allocation): string {
  const { Job } = allocation;
  return toJson("Allocation", Job === undefined ? allocation : { ...allocation, Job: shownJob(Job) });
}
