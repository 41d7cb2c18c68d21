// Methods that register, plan, validate and stop a job.

import { loweredCounts, wasStored } from "@steppe/federation";
import { yieldToRequests } from "@steppe/log";
import {
  canonicalizing,
  fromJson,
  knownRegions,
  multiError,
  namesRegions,
  regionsOf,
  SteppeError,
} from "@steppe/model";
import type { Job, JobRegisterRequest, JobRegisterResponse, JobValidateRequest, WriteOptions } from "@steppe/proto";
import { defaultPool, inSlices, namespaceOf, placeProblem, refuseIfRejecting, requireJobRights } from "@steppe/server";
import { type AccessRule, allOf, management, may, requireIn } from "../access/rules.ts";
import type { HttpRequest } from "../http/exchange.ts";
import { DEREGISTER_REPLY, PLAN, planBody, REGISTERED, registerJson, VALIDATE_REPLY } from "../http/job-replies.ts";
import { boolParam, intParam } from "../http/params.ts";
import { returning } from "../http/replies.ts";
import { needing } from "../http/shape.ts";
import { requiredBody, resolveRegion, targetOf, writeOptions } from "../http/target.ts";
import { admitJob, errorsOf, keptSource, warningsOf } from "../jobs/admit.ts";
import { chooseInterpolation } from "../jobs/interpolation.ts";
import { planJob, withDiff } from "../jobs/plan-job.ts";
import type { ApiRequest } from "../messages.ts";
import type { Methods } from "../method.ts";
import { admitRegional, receiveRegistration, registerMultiregion } from "../multiregion/register.ts";
import { multiregionSubmission } from "../multiregion/submission.ts";
import { isWide } from "../wide-job.ts";
import { failoverPlan, lackWarnings, participationWarnings } from "./job-room.ts";

export const BY_JOB = { subject: ({ JobID }: { readonly JobID: string }) => JobID };

export const jobRegistration = {
  register: {
    kind: "write",
    summary: "Register or update a job",
    access: allOf(ofJob("submit-job", "register-job"), (access, { Job: job }) => {
      if (job !== undefined && namesRegions(job)) access.requireGlobal();
    }),
    queueable: { subject: ({ Job: job }) => job?.ID ?? "" },
    authoritative: false,
    // An optimistic write skips the round trip that catches up with the log, and is retried if its state was stale. For
    // a job with many groups, copying the request for that retry would cost more than the round trip.
    isOptimistic: ({ Job: job }) => job !== undefined && !namesRegions(job) && !isWide(job),
    http: {
      route: ["PUT|POST /v1/jobs", "PUT|POST /v1/job/{id}"],
      body: needing("JobRegisterRequest", "Job"),
      request: (http) => readSubmission(http, "JobRegisterRequest", checkRegistered),
      reply: returning(REGISTERED, (response, _, { regionWarnings = [] }: Submission) =>
        registerJson(withWarnings(response, [...regionWarnings, ...response.Warnings])),
      ),
    },
    async handle(request, call, region) {
      const { view, clock, jobLimits } = region;
      refuseIfRejecting(view, call);
      const given = specified(request.Job);
      const submission = await multiregionSubmission(given, request, call, region);
      if (submission !== undefined) {
        const options = { ...request, mayStartHere: wasStored(given) };
        const [response, lacks] = await Promise.all([
          registerMultiregion(submission, options, call, region),
          lackWarnings(submission.Job, call, region),
        ]);
        const failover = await participationWarnings(submission.Job, call, region);
        return withWarnings(response, [...response.Warnings, ...failover, ...lacks]);
      }
      // A job that was read and written back has its last author in `NomadTokenID`, which is no change.
      const job = { ...given, NomadTokenID: "", SubmittedBy: call.author, Rollout: 0, Proved: false };
      const warnings = await inSlices(admitJob(job, request.Write, view, jobLimits), clock);
      warnings.push(...chooseInterpolation(job, view));
      const Submission = keptSource(request.Submission, jobLimits.sourceBytesMax, warnings);
      const { EnforceIndex, JobModifyIndex, EvalPriority, PreserveCounts, PreserveResources } = request;
      const fields = { EnforceIndex, JobModifyIndex, EvalPriority, PreserveCounts, PreserveResources, Submission };
      return withWarnings(await call.write("RegisterJob", { ...fields, Job: job, CheckPlace: true }), warnings);
    },
  },

  takeCopy: {
    kind: "write",
    summary: "Register or stop a multiregion job on behalf of the region that received the request",
    access: management,
    queueable: false,
    authoritative: false,
    http: false,
    async handle({ Write, Owed }, call, region) {
      if (Owed?.Job === undefined) return await region.globalWrites.takeStop(Write, call, Owed);
      // This call carries the management token of the other region's server, not the job submitter's token. So unlike a
      // user's management token, it does not bypass the scheduler setting `RejectJobRegistration`.
      refuseIfRejecting(region.view, {});
      return await receiveRegistration({ ...Owed, Job: Owed.Job }, call, region);
    },
  },

  // As in Nomad, `plan` and `validate` are sent as writes, although they change nothing.
  plan: {
    kind: "write",
    summary: "Plan a job registration without applying it",
    access: ofJob("submit-job", "plan-job"),
    queueable: false,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/job/{id}/plan",
      body: needing("JobPlanRequest", "Job"),
      async request(http) {
        const request = await readSubmission(http, "JobPlanRequest", checkPlanned);
        return { ...request, regionWarnings: [], ...standIn(http, request) };
      },
      reply: returning(PLAN, (response, _, { regionWarnings = [] }: Submission) =>
        planBody({ ...response, Warnings: [...regionWarnings, ...response.Warnings] }),
      ),
    },
    async handle({ Write, Job: sent, Diff }, call, region) {
      const { view, clock, random, reader, jobLimits } = region;
      const given = specified(sent);
      const submission = await multiregionSubmission(given, {}, call, region);
      const { job, warnings } = submission
        ? await admitRegional(submission, call, region)
        : { job: given, warnings: await inSlices(admitJob(given, Write, view, jobLimits), clock) };
      if (submission === undefined) warnings.push(...chooseInterpolation(job, view));
      // Catch up with the log first, like a read without `?stale`, to plan on the state that a registration would see.
      const planned = await reader.readLong(call, () => planJob(job, { view, random, now: clock.wallNs() }));
      const response = Diff ? await withDiff(planned, clock) : planned.response;
      if (submission === undefined) return { ...response, Warnings: warnings };
      const { Failover, Warnings } = await failoverPlan(submission, call, region);
      const lowered = regionsOf(job).flatMap((name) => loweredCounts(view, submission, name));
      return { ...response, Failover, Warnings: [...warnings, ...submission.warnings, ...lowered, ...Warnings] };
    },
  },

  validate: {
    kind: "write",
    summary: "Validate a job",
    access: (access, { Write, Job: job }) => requireIn(access, job?.Namespace || namespaceOf(Write), ["read-job"]),
    queueable: false,
    authoritative: false,
    worksWithoutQuorum: true,
    http: {
      route: "PUT|POST /v1/validate/job",
      body: needing("JobValidateRequest", "Job"),
      async request(http) {
        const [message, fields] = ["JobValidateRequest", await requiredBody(http)];
        const job = specified(fromJson<JobValidateRequest>(message, fields, message).Job);
        const Write = writeOptions(http, { message, fields }, job);
        return { Write, Job: { ...job, Region: Write.Region || http.deps.region } };
      },
      reply: VALIDATE_REPLY,
    },
    async handle(request, call, { view, clock, jobLimits }) {
      const job = specified(request.Job);
      job.Namespace ||= call.namespace;
      job.NodePool ||= defaultPool(view, job.Namespace);
      await inSlices(canonicalizing(job, jobLimits.defaults), clock);
      const ValidationErrors = await inSlices(errorsOf(job, view, jobLimits), clock);
      const problem = placeProblem(view, job);
      if (problem !== undefined) ValidationErrors.push(problem);
      return {
        DriverConfigValidated: true,
        ValidationErrors,
        Error: ValidationErrors.length === 0 ? "" : multiError(ValidationErrors),
        Warnings: await inSlices(warningsOf(job, jobLimits.neighbours), clock),
      };
    },
  },

  deregister: {
    kind: "write",
    summary: "Stop a job",
    access(access, request, view) {
      may("submit-job", "purge-job", ...(request.Purge ? [] : ["deregister-job"]))(access, request, view);
      if (request.Global && request.Regions.length > 0) access.requireGlobal();
    },
    queueable: BY_JOB,
    authoritative: false,
    http: {
      route: "DELETE /v1/job/{id}",
      id: "JobID",
      params: {
        Purge: ["purge", boolParam, "Also purge the job from the state."],
        Global: ["global", boolParam, "Stop a multiregion job in all of its regions."],
        // Zero or less selects the job's priority. A registration, in contrast, rejects negative values.
        EvalPriority: ["eval_priority", (...param) => Math.max(intParam(...param), 0), "Priority of the evaluation."],
        NoShutdownDelay: ["no_shutdown_delay", boolParam, "Do not wait for the groups' shutdown delay."],
      },
      request: (http) => ({ Regions: boolParam(http.params, "global") ? otherRegions(http) : [] }),
      check: checkEvalPriority,
      reply: DEREGISTER_REPLY,
    },
    async handle({ Write, JobID, Purge, EvalPriority, NoShutdownDelay, Global, Regions }, call, { globalWrites }) {
      if (JobID === "") throw new SteppeError("refused", "missing job ID for deregistering");
      const value = { Namespace: call.namespace, JobID, Purge, EvalPriority, NoShutdownDelay };
      if (!Global || Regions.length === 0) return await call.write("DeregisterJob", value);
      const { outcome, warnings } = await globalWrites.stop(Write, call, value, Regions);
      return withWarnings(outcome, [...warnings]);
    },
  },
} satisfies Partial<Methods<"jobs">>;

/** A request that contains a job. */
interface Submission extends ApiRequest {
  readonly Write: WriteOptions | undefined;
  readonly Job: Job | undefined;
  /** Not in the protobuf message, so these warnings stay on the agent that parsed the HTTP request. */
  readonly regionWarnings?: readonly string[];
}

/** Requires permissions in the submitted job's namespace, and on the volumes and plugins that the job uses. */
function ofJob(...anyOf: string[]): AccessRule<Submission> {
  return (access, { Write, Job: job }) => {
    const Namespace = job?.Namespace || namespaceOf(Write);
    requireIn(access, Namespace, anyOf);
    if (job !== undefined) requireJobRights(access, { ...job, Namespace });
  };
}

function specified(job: Job | undefined): Job {
  if (job === undefined) throw new SteppeError("invalid", "Job must be specified");
  return job;
}

function withWarnings(outcome: JobRegisterResponse, Warnings: string[]): JobRegisterResponse {
  const { EvalID, EvalCreateIndex, JobModifyIndex, Index, JobID } = outcome;
  return { EvalID, EvalCreateIndex, JobModifyIndex, Warnings, Index, JobID };
}

/**
 * Decodes a request, and sets the job's region and namespace from it. A multiregion job that the client read from a
 * region and sent back keeps its own `Region`.
 */
async function readSubmission<Request extends Submission>(
  http: HttpRequest,
  message: string,
  check: (job: Job, id: string, request: Request) => void,
): Promise<Request> {
  const fields = await requiredBody(http);
  const request = fromJson<Request>(message, fields, message);
  const job = specified(request.Job);
  check(job, http.id, request);
  if (isWide(job)) await yieldToRequests();
  const Write = writeOptions(http, { message, fields }, job);
  const region = Write.Region || http.deps.region;
  const moved = { ...job, Region: wasStored(job) ? job.Region : region, Namespace: Write.Namespace };
  const asked = targetOf(http, { message, fields }).Region || http.deps.region;
  const regionWarnings = namesRegions(job) ? redirection(asked, region) : contradiction(http, job, region);
  return { ...request, Write, Job: moved, regionWarnings };
}

/** Checks in Nomad's order, so that clients get the same error message as from Nomad. */
function checkRegistered(job: Job, id: string, request: JobRegisterRequest): void {
  if (job.ID === "") throw new SteppeError("invalid", "Job ID hasn't been provided");
  if (id !== "" && job.ID !== id) throw new SteppeError("invalid", "Job ID does not match name");
  if (job.Type === "system" && job.TaskGroups.some((group) => group.Scaling !== undefined)) {
    throw new SteppeError("invalid", "Task groups with job type system do not support scaling blocks");
  }
  checkEvalPriority(request);
}

function checkPlanned(job: Job, id: string): void {
  if (job.ID === "") throw new SteppeError("invalid", "Job must have a valid ID");
  if (id !== "" && job.ID !== id) throw new SteppeError("invalid", "Job ID does not match");
}

/** 0 is allowed, and selects the job's priority. */
function checkEvalPriority({ EvalPriority }: { readonly EvalPriority: number }): void {
  if (EvalPriority >= 0 && EvalPriority <= 100) return;
  throw new SteppeError("invalid", "Eval priority must be between 1 and 100 inclusively");
}

/** Warns if the job names a different region than the request. The request's region wins. */
function contradiction({ deps }: HttpRequest, job: Job, region: string): string[] {
  if (job.Region === "" || (resolveRegion(deps, job.Region) || deps.region) === region) return [];
  return [`job specifies region "${job.Region}" but was registered in region "${region}", which the request specifies`];
}

/**
 * Warns if a multiregion job does not name the requested region, and so was registered through another. Reading the job
 * or its evaluation in the requested region would return 404.
 */
function redirection(asked: string, region: string): string[] {
  if (asked === region) return [];
  return [
    `the job does not name region "${asked}", so it was registered through region "${region}": read the job and its evaluation there`,
  ];
}

/**
 * Redirects a plan for an unreachable region to a reachable one. Nomad's CLI plans a multiregion job in each of its
 * regions, and shows nothing unless all of them respond.
 */
function standIn({ deps }: HttpRequest, { Write, Job: job }: Submission): Partial<Submission> {
  const [names, alive] = [job === undefined ? [] : regionsOf(job), deps.regions()];
  if (Write === undefined || !names.includes(Write.Region) || alive.includes(Write.Region)) return {};
  const Region = names.includes(deps.region) ? deps.region : names.find((name) => alive.includes(name));
  if (Region === undefined) return {};
  const warning = `region "${Write.Region}" cannot be reached, so this is the plan of region "${Region}"`;
  return { Write: { ...Write, Region }, regionWarnings: [warning] };
}

/**
 * The regions that a global stop is sent to, besides the request's own. Includes regions that are shut down or
 * unreachable: the request's region delivers the stop to them when they return.
 */
function otherRegions(http: HttpRequest): string[] {
  const known = new Set([...http.deps.regions(), ...knownRegions(http.deps.members())]);
  known.delete(targetOf(http).Region || http.deps.region);
  return [...known].sort();
}
