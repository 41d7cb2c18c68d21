// Defaults, validation and warnings for a submitted job, before it is registered or planned.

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
import { cronError, defaultPool, placeProblem, type ServerSettings } from "@steppe/server";
import type { StateView } from "@steppe/state";
import { constrainToNeighbours, type Neighbours } from "./neighbours.ts";
import { type Accepted, notDoneYet, unsupported } from "./not-done-yet.ts";
import { takeOverServices } from "./own-services.ts";

/** The parts of a region's configuration that apply to submitted jobs. */
export interface JobLimits {
  readonly defaults: CanonicalDefaults;
  readonly validation: ValidationLimits;
  /** The largest job source that is stored, including its variables. */
  readonly sourceBytesMax: number;
  readonly neighbours: Neighbours;
}

export function jobLimitsOf({ region, server, consul, vault, vaultIdentity }: ServerSettings): JobLimits {
  return {
    defaults: { region, priority: server.jobDefaultPriority },
    validation: { ...DEFAULT_LIMITS, priorityMax: server.jobMaxPriority, countMax: server.jobMaxCount, cronError },
    sourceBytesMax: server.jobMaxSourceBytes,
    neighbours: {
      consul: consul !== undefined,
      vault: vault !== undefined,
      consulNamespace: consul?.namespace,
      vaultNamespace: vault?.namespace,
      vaultIdentity,
    },
  };
}

/**
 * Fills in defaults and validates the job. Throws with all errors, or returns the warnings. Yields between steps,
 * because jobs may be large.
 */
export function* admitJob(
  job: Job,
  write: WriteOptions | undefined,
  view: StateView,
  limits: JobLimits,
  isDelivered = false,
): Steps<string[]> {
  const namespace = write !== undefined && write.Namespace !== "" ? write.Namespace : job.Namespace || "default";
  if (job.Namespace !== "" && job.Namespace !== namespace) {
    throw new SteppeError("refused", `mismatched request namespace in request: "${namespace}", "${job.Namespace}"`);
  }
  job.Namespace = namespace;
  if (job.Dispatched) throw new SteppeError("refused", "job can't be submitted with 'Dispatched' set");
  // Ignore a submitted `ParentID`: a child inherits its parent's identity, variables and policies, so only a periodic
  // launch or a dispatch may create a child job.
  job.ParentID &&= view.jobs.get(namespace, job.ID)?.job.ParentID ?? "";
  job.NodePool ||= defaultPool(view, namespace);
  yield* canonicalizing(job, limits.defaults);
  const errors = yield* errorsOf(job, view, limits, isDelivered);
  if (errors.length > 0) throw new SteppeError("refused", multiError(errors));
  const problem = placeProblem(view, job);
  if (problem !== undefined) throw new SteppeError("refused", problem);
  return yield* warningsOf(job, limits.neighbours);
}

/** Why the canonical job cannot be registered in any namespace. */
export function* errorsOf(
  job: Job,
  view: StateView,
  { validation, neighbours }: JobLimits,
  isDelivered = false,
): Steps<string[]> {
  const accepted: Accepted = { versions: view.jobs.get(job.Namespace, job.ID)?.versions ?? [], isDelivered };
  return [...(yield* validating(job, validation)), ...(yield* unsupported(job, neighbours, accepted))];
}

/**
 * The warnings for a registration, plan or validation; empty for most jobs. Also mutates the job, to adapt it to
 * whether Consul and Vault are configured.
 */
export function* warningsOf(job: Job, has: Neighbours): Steps<string[]> {
  const taken = has.consul ? [] : takeOverServices(job);
  constrainToNeighbours(job, has);
  const warnings = [...jobWarnings(job), ...taken];
  yield;
  return [...warnings, ...(yield* notDoneYet(job, has))];
}

/** Drops a source that, with its variables, is larger than `bytesMax`, and adds a warning. */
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
