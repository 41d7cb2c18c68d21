// Methods that trigger a registered job: a new evaluation, a periodic launch or a dispatch.

import { idProblems, metaProblems, SteppeError } from "@steppe/model";
import type { JobDispatchRequest, JobDispatchResponse, JobEvaluateRequest } from "@steppe/proto";
import { refuseIfRejecting } from "@steppe/server";
import { may } from "../access/rules.ts";
import { boolField, objectField, parseObject, stringField } from "../http/body.ts";
import type { HttpRequest } from "../http/exchange.ts";
import { REGISTER_REPLY } from "../http/job-replies.ts";
import { intParam, textParam } from "../http/params.ts";
import { fields } from "../http/replies.ts";
import { BYTES, type ObjectShape } from "../http/shape.ts";
import { readWrite, writeOptions } from "../http/target.ts";
import type { Methods } from "../method.ts";
import { BY_JOB } from "./job-registration.ts";

const IDEMPOTENT = "Idempotency token. Repeating a dispatch with the same token does not launch another job.";
const DISPATCHED = fields<JobDispatchResponse>(
  "DispatchedJobID",
  "EvalID",
  "EvalCreateIndex",
  "JobCreateIndex",
  "Index",
);

const EVALUATE: ObjectShape = {
  name: "JobEvaluateRequest",
  of: "JobEvaluateRequest",
  only: ["JobID"],
  fields: { EvalOptions: [{ only: ["ForceReschedule"] }, "Options of the evaluation."] },
  needs: ["JobID"],
};

export const jobLaunches = {
  evaluate: {
    kind: "write",
    summary: "Create an evaluation for a job",
    access: may("submit-job", "evaluate-job"),
    queueable: BY_JOB,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/job/{id}/evaluate",
      body: EVALUATE,
      request: readEvaluate,
      reply: REGISTER_REPLY,
    },
    handle({ JobID, ForceReschedule }, call) {
      if (JobID === "") throw new SteppeError("refused", "missing job ID for evaluation");
      return call.write("EvaluateJob", { Namespace: call.namespace, JobID, ForceReschedule });
    },
  },

  periodicForce: {
    kind: "write",
    summary: "Launch a periodic job now",
    access: may("dispatch-job", "submit-job", "force-periodic-job"),
    queueable: BY_JOB,
    authoritative: false,
    http: {
      route: "PUT|POST /v1/job/{id}/periodic/force",
      id: "JobID",
      reply: fields("EvalID", "EvalCreateIndex", "Index"),
    },
    handle({ JobID }, call) {
      if (JobID === "") throw new SteppeError("refused", "missing job ID for evaluation");
      const LaunchTime = call.clock.wallNs();
      return call.write("LaunchPeriodic", { Namespace: call.namespace, JobID, LaunchTime, Forced: true, Term: 0 });
    },
  },

  dispatch: {
    kind: "write",
    summary: "Dispatch a parameterized job",
    access: may("dispatch-job"),
    queueable: BY_JOB,
    authoritative: false,
    http: [
      {
        route: "PUT|POST /v1/job/{id}/dispatch",
        id: "JobID",
        otherParams: { idempotency_token: IDEMPOTENT },
        body: "JobDispatchRequest",
        async request(http) {
          const request = await readWrite<JobDispatchRequest>(http, "JobDispatchRequest");
          if (!["", http.id].includes(request.JobID)) throw new SteppeError("invalid", "Job ID does not match");
          return { ...request, IdempotencyToken: http.params.idempotency_token || request.IdempotencyToken };
        },
        reply: DISPATCHED,
      },
      {
        route: "PUT|POST /v1/job/{id}/dispatch/payload",
        name: "jobs.dispatchPayload",
        body: BYTES,
        summary: "Dispatch a parameterized job, with the body as its payload",
        id: "JobID",
        params: {
          IdempotencyToken: ["idempotency_token", textParam, IDEMPOTENT],
          IdPrefixTemplate: ["id_prefix_template", textParam, "Prefix to include in the dispatched job's ID."],
          Priority: ["priority", intParam, "Priority of the dispatched job."],
        },
        request: async (http) => ({ Payload: await http.body() }),
        reply: DISPATCHED,
      },
    ],
    async handle({ Write: _, ...request }, call, { view, jobLimits }) {
      refuseIfRejecting(view, call);
      if (request.JobID === "") throw new SteppeError("refused", "missing parameterized job ID");
      if (request.Priority < 0 || request.Priority > jobLimits.validation.priorityMax) {
        throw new SteppeError("invalid", `job priority must be between [1, ${jobLimits.validation.priorityMax}]`);
      }
      const problems = [...idProblems("Dispatch ID prefix", request.IdPrefixTemplate), ...metaProblems(request.Meta)];
      if (problems.length > 0) throw new SteppeError("invalid", problems.join("; "));
      const outcome = await call.write("DispatchJob", { Namespace: call.namespace, ...request });
      return { ...outcome, DispatchedJobID: outcome.JobID };
    },
  },
} satisfies Partial<Methods<"jobs">>;

/** The body is optional: Nomad's API clients before 0.9 send none. */
async function readEvaluate(http: HttpRequest): Promise<JobEvaluateRequest> {
  const message = "JobEvaluateRequest";
  const body = await http.body();
  const given = body.length === 0 ? { JobID: http.id } : parseObject(body);
  const JobID = stringField(message, given, "JobID");
  if (body.length > 0 && JobID === "") throw new SteppeError("invalid", "Job ID must be specified");
  if (http.id !== "" && JobID !== http.id) throw new SteppeError("invalid", "JobID not same as job name");
  const options = objectField(message, given, "EvalOptions");
  const ForceReschedule = boolField(`${message}.EvalOptions`, options, "ForceReschedule");
  return { Write: writeOptions(http, { message, fields: given }), JobID, ForceReschedule };
}
