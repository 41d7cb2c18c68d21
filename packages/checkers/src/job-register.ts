// A job as a register. Each registration writes a unique value into the job, `EnforceIndex` makes it a compare-and-set
// on the job's modify index, and a deregistration stops or purges the job.
import type { Model } from "./linearizable.ts";

export type JobCall =
  | { readonly op: "read" }
  | { readonly op: "register"; readonly value: string }
  /** Registers if the job's modify index is `index`. An index of 0 requires that the job does not exist. */
  | { readonly op: "cas"; readonly value: string; readonly index: number }
  | { readonly op: "deregister"; readonly purge: boolean };

export type JobResult =
  /** Of a read. `value` is null if the job does not exist. */
  | { readonly value: string | null; readonly index: number; readonly stopped: boolean }
  /** Of a write. `applied` is false if the index did not match. `index` is 0 if the response had no modify index. */
  | { readonly applied: boolean; readonly index: number };

export interface JobRegister {
  readonly value: string | null;
  readonly stopped: boolean;
  /** The modify index. Undefined after a write whose index no client has seen. */
  readonly index: number | undefined;
  /** The highest modify index seen so far. A new registration must get a higher one. */
  readonly floor: number;
}

export const jobRegister: Model<JobRegister, JobCall, JobResult> = {
  initial: { value: null, stopped: false, index: 0, floor: 0 },

  step(job, call, result) {
    switch (call.op) {
      case "read":
        return result === undefined ? job : afterRead(job, result);
      case "register":
        return result === undefined || isApplied(result) ? afterRegister(job, call.value, result) : undefined;
      case "cas":
        return afterCas(job, call, result);
      case "deregister":
        return afterDeregister(job, call.purge, result);
    }
  },

  identity: ({ value, stopped, index, floor }) => JSON.stringify([value, stopped, index ?? null, floor]),
};

function isApplied(result: JobResult): boolean {
  return "applied" in result && result.applied;
}

function afterRead(job: JobRegister, result: JobResult): JobRegister | undefined {
  if (!("value" in result) || result.value !== job.value) return undefined;
  if (job.value === null) return job;
  if (result.stopped !== job.stopped || result.index < job.floor) return undefined;
  if (job.index !== undefined) return result.index === job.index ? job : undefined;
  return { ...job, index: result.index, floor: result.index };
}

function afterRegister(job: JobRegister, value: string, result: JobResult | undefined): JobRegister | undefined {
  // Each version has an index of its own.
  if (result !== undefined && result.index !== 0 && result.index <= job.floor) return undefined;
  return withIndex({ ...job, value, stopped: false }, result?.index);
}

/** `index` is from the response to the write: undefined without a response, and 0 if that had none. */
function withIndex(job: JobRegister, index: number | undefined): JobRegister | undefined {
  if (index === undefined || index === 0) return { ...job, index: undefined };
  return index < job.floor ? undefined : { ...job, index, floor: index };
}

function afterCas(
  job: JobRegister,
  { value, index }: { readonly value: string; readonly index: number },
  result: JobResult | undefined,
): JobRegister | undefined {
  const exists = job.value !== null;
  // An index that no client has seen may be anything from the floor up.
  const canMatch = index === 0 ? !exists : exists && (job.index ?? Math.max(index, job.floor)) === index;
  const mustMatch = canMatch && (index === 0 || job.index !== undefined);
  if (result === undefined) return canMatch ? afterRegister(job, value, undefined) : job;
  if (isApplied(result)) return canMatch ? afterRegister(job, value, result) : undefined;
  return mustMatch ? undefined : job;
}

function afterDeregister(job: JobRegister, purge: boolean, result: JobResult | undefined): JobRegister | undefined {
  if (result !== undefined && !isApplied(result)) return undefined;
  if (job.value === null) return job;
  const after = withIndex({ ...job, stopped: true }, result?.index);
  return after !== undefined && purge ? { value: null, stopped: false, index: 0, floor: after.floor } : after;
}
