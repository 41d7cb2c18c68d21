import type { JobRollouts } from "@steppe/federation";
import {
  type CanonicalDefaults,
  type Clock,
  canonicalizing,
  formatByteSize,
  idProblems,
  jobWarnings,
  metaProblems,
  multiError,
  namesRegions,
  type Random,
  type Service,
  SteppeError,
  type Steps,
  type ValidationLimits,
  validating,
} from "@steppe/model";
import {
  type Command,
  type Job,
  type JobSubmission,
  type JobsDefinition,
  RegisterJob,
  type WriteOptions,
} from "@steppe/proto";
import {
  defaultPool,
  inSlices,
  namespaceOf,
  placeProblem,
  type Reader,
  refuseIfRejecting,
  registerReply,
  type Writer,
} from "@steppe/server";
import { constrainToNeighbours, type Neighbours } from "../jobs/neighbours.ts";
import { notDoneYet } from "../jobs/not-done-yet.ts";
import { takeOverServices } from "../jobs/own-services.ts";
import { planJob, withDiff } from "../jobs/plan-job.ts";

/** What a region's configuration says about the jobs it takes. */
export interface JobLimits {
  readonly defaults: CanonicalDefaults;
  readonly validation: ValidationLimits;
  /** Bytes of a job's source, with its variables, that are kept. */
  readonly sourceBytesMax: number;
  readonly neighbours: Neighbours;
}

type Methods =
  | "deregister"
  | "dispatch"
  | "evaluate"
  | "periodicForce"
  | "plan"
  | "register"
  | "takeCopy"
  | "validate"
  | "rollout";

/** Registering, planning, launching and stopping jobs of this region. */
export function createJobWrites(
  reader: Reader,
  writer: Writer,
  limits: JobLimits,
  clock: Clock,
  random: Random,
  rollouts: JobRollouts,
): Pick<Service<JobsDefinition>, Methods> {
  const { view } = reader;

  return {
    rollout: rollouts.rollout,

    async register(request, call) {
      refuseIfRejecting(view, call);
      if (request.Job === undefined) throw new SteppeError("invalid", "Job must be specified");
      const job = rollouts.here(request.Job);
      const warnings = await inSlices(admit(job, request.Write), clock);
      const Submission = keptSource(request.Submission, limits.sourceBytesMax, warnings);
      const Register = {
        Job: job,
        EnforceIndex: request.EnforceIndex,
        JobModifyIndex: request.JobModifyIndex,
        EvalPriority: request.EvalPriority,
        PreserveCounts: request.PreserveCounts,
        PreserveResources: request.PreserveResources,
        Submission,
        CheckPlace: true,
      };
      if (namesRegions(job)) {
        const named = { ...request.Job, Namespace: job.Namespace };
        const { outcome, late } = await rollouts.register(request.Write, call, Register, named);
        return { ...registerReply(outcome), Warnings: [...warnings, ...late] };
      }
      const outcome = await writer.write(request.Write, call, { $case: "RegisterJob", value: Register });
      return { ...registerReply(outcome), Warnings: warnings };
    },

    /** Checked as any registration: this region may have no such node pool. */
    async takeCopy({ Write, Owed }, call) {
      if (Owed?.Job === undefined) return rollouts.takeStop(Write, call, Owed);
      // The management token is the other server's, not the submitter's: it earns no exemption.
      refuseIfRejecting(view, {});
      const job = rollouts.here(Owed.Job);
      const Warnings = await inSlices(admit(job, Write), clock);
      const value = { ...RegisterJob.create(), Job: job, EvalPriority: Owed.EvalPriority, CheckPlace: true };
      const copy = { Register: value, Rollout: Owed.Rollout, First: false, Owed: undefined };
      return { ...registerReply(await writer.write(Write, call, { $case: "RegisterCopy", value: copy })), Warnings };
    },

    async validate({ Write, Job: job }) {
      if (job === undefined) throw new SteppeError("invalid", "Job must be specified");
      job.Namespace = job.Namespace || namespaceOf(Write);
      await inSlices(canonicalizing(job, limits.defaults), clock);
      const ValidationErrors = await inSlices(validating(job, limits.validation), clock);
      return {
        DriverConfigValidated: true,
        ValidationErrors,
        Error: ValidationErrors.length === 0 ? "" : multiError(ValidationErrors),
        Warnings: await inSlices(warningsOf(job, limits.neighbours), clock),
      };
    },

    async dispatch({ Write, ...request }, call) {
      refuseIfRejecting(view, call);
      if (request.JobID === "") throw new SteppeError("refused", "missing parameterized job ID");
      if (request.Priority < 0 || request.Priority > limits.validation.priorityMax) {
        throw new SteppeError("invalid", `job priority must be between [1, ${limits.validation.priorityMax}]`);
      }
      const problems = [...idProblems("Dispatch ID prefix", request.IdPrefixTemplate), ...metaProblems(request.Meta)];
      if (problems.length > 0) throw new SteppeError("invalid", problems.join("; "));
      const value = { Namespace: namespaceOf(Write), ...request };
      const outcome = await writer.write(Write, call, { $case: "DispatchJob", value });
      const { JobID: DispatchedJobID, EvalID, EvalCreateIndex, JobCreateIndex, Index } = outcome;
      return { DispatchedJobID, EvalID, EvalCreateIndex, JobCreateIndex, Index };
    },

    /** As fresh as any read: of the state that a registration would meet. */
    async plan(request, call) {
      if (request.Job === undefined) throw new SteppeError("invalid", "Job must be specified");
      const job = rollouts.here(request.Job);
      const Warnings = await inSlices(admit(job, request.Write), clock);
      const planned = await reader.readLong(call, (view) => planJob(job, { view, random, now: writer.wallNs() }));
      return { ...(request.Diff ? await withDiff(planned, clock) : planned.response), Warnings };
    },

    async deregister(request, call) {
      if (request.JobID === "") throw new SteppeError("refused", "missing job ID for deregistering");
      const { JobID, Purge, EvalPriority, NoShutdownDelay } = request;
      const value = { Namespace: namespaceOf(request.Write), JobID, Purge, EvalPriority, NoShutdownDelay };
      if (request.Global && request.Regions.length > 0) {
        const { outcome, late } = await rollouts.stop(request.Write, call, value, request.Regions);
        return { ...registerReply(outcome), Warnings: [...late] };
      }
      return registerReply(await writer.write(request.Write, call, { $case: "DeregisterJob", value }));
    },

    async evaluate(request, call) {
      if (request.JobID === "") throw new SteppeError("refused", "missing job ID for evaluation");
      return registerReply(
        await writer.write(request.Write, call, {
          $case: "EvaluateJob",
          value: {
            Namespace: namespaceOf(request.Write),
            JobID: request.JobID,
            ForceReschedule: request.ForceReschedule,
          },
        }),
      );
    },

    async periodicForce(request, call) {
      if (request.JobID === "") throw new SteppeError("refused", "missing job ID for evaluation");
      const kind: NonNullable<Command["Kind"]> = {
        $case: "LaunchPeriodic",
        value: {
          Namespace: namespaceOf(request.Write),
          JobID: request.JobID,
          LaunchTime: writer.wallNs(),
          Forced: true,
          Term: 0,
        },
      };
      return registerReply(await writer.write(request.Write, call, kind));
    },
  };

  /**
   * Fills in defaults and checks the job; throws with all that is wrong, and returns what is odd. In steps, as jobs may
   * be large.
   */
  function* admit(job: Job, write: WriteOptions | undefined): Steps<string[]> {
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
}

/**
 * Everything a registration, a plan and a validation warn of; an empty list for most jobs. Changes what it warns of.
 */
function* warningsOf(job: Job, has: Neighbours): Steps<string[]> {
  const taken = has.consul ? [] : takeOverServices(job);
  constrainToNeighbours(job, has);
  const warnings = [...jobWarnings(job), ...taken];
  yield;
  return [...warnings, ...(yield* notDoneYet(job, has))];
}

/** A source that is larger than `bytesMax`, with its variables, is dropped, which the warnings say. */
function keptSource(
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
