// What a submitted job goes through before it is registered or planned.

import { cronError } from "@steppe/control";
import {
  type CanonicalDefaults,
  canonicalizing,
  DEFAULT_LIMITS,
  formatByteSize,
  jobWarnings,
  multiError,
  SteppeError,
  type Steps,
  type ValidationLimits,
  validating,
} from "@steppe/model";
import type { Job, JobSubmission, WriteOptions } from "@steppe/proto";
import { defaultPool, placeProblem, type ServerSettings } from "@steppe/server";
import type { StateView } from "@steppe/state";
import { constrainToNeighbours, type Neighbours } from "./neighbours.ts";
import { notDoneYet } from "./not-done-yet.ts";
import { takeOverServices } from "./own-services.ts";

/** What a region's configuration says about the jobs it takes. */
export interface JobLimits {
  readonly defaults: CanonicalDefaults;
  readonly validation: ValidationLimits;
  /** Bytes of a job's source, with its variables, that are kept. */
  readonly sourceBytesMax: number;
  readonly neighbours: Neighbours;
}

export function jobLimitsOf({ region, server, consul, vault, vaultIdentity }: ServerSettings): JobLimits {
  return {
    defaults: { region, priority: server.jobDefaultPriority },
    validation: { ...DEFAULT_LIMITS, priorityMax: server.jobMaxPriority, countMax: server.jobMaxCount, cronError },
    sourceBytesMax: server.jobMaxSourceBytes,
    neighbours: { consul: consul !== undefined, vault: vault !== undefined, vaultIdentity },
  };
}

/**
 * Fills in defaults and checks the job; throws with all that is wrong, and returns what is odd. In steps, as jobs may
 * be large.
 */
export function* admitJob(
  job: Job,
  write: WriteOptions | undefined,
  view: StateView,
  limits: JobLimits,
): Steps<string[]> {
  const namespace = write !== undefined && write.Namespace !== "" ? write.Namespace : job.Namespace || "default";
  if (job.Namespace !== "" && job.Namespace !== namespace) {
    throw new SteppeError("refused", `mismatched request namespace in request: "${namespace}", "${job.Namespace}"`);
  }
  job.Namespace = namespace;
  if (job.Dispatched) throw new SteppeError("refused", "job can't be submitted with 'Dispatched' set");
  // A child has its parent's identity, variables and policies, so only a launch or a dispatch makes one.
  job.ParentID &&= view.jobs.get(namespace, job.ID)?.job.ParentID ?? "";
  job.NodePool ||= defaultPool(view, namespace);
  yield* canonicalizing(job, limits.defaults);
  const errors = yield* validating(job, limits.validation);
  if (errors.length > 0) throw new SteppeError("refused", multiError(errors));
  const problem = placeProblem(view, job);
  if (problem !== undefined) throw new SteppeError("refused", problem);
  return yield* warningsOf(job, limits.neighbours);
}

/**
 * Everything a registration, a plan and a validation warn of; an empty list for most jobs. Changes what it warns of.
 */
export function* warningsOf(job: Job, has: Neighbours): Steps<string[]> {
  const taken = has.consul ? [] : takeOverServices(job);
  constrainToNeighbours(job, has);
  const warnings = [...jobWarnings(job), ...taken];
  yield;
  return [...warnings, ...(yield* notDoneYet(job, has))];
}

/** A source that is larger than `bytesMax`, with its variables, is dropped, which the warnings say. */
export function keptSource(
  submission: JobSubmission | undefined,
  bytesMax: number,
  warnings: string[],
): JobSubmission | undefined {
  if (submission === undefined) return undefined;
  const { Source, Variables, VariableFlags } = submission;
  const texts = [Source, Variables, ...Object.entries(VariableFlags).flat()];
  const bytes = texts.reduce((sum, text) => sum + Buffer.byteLength(text), 0);
  if (bytes <= bytesMax) return submission;
  const [is, most] = [formatByteSize(bytes), formatByteSize(bytesMax)];
  warnings.push(`job source size of ${is} exceeds maximum of ${most} and will be discarded`);
  return undefined;
}
